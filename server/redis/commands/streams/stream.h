#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "server/redis/commands/command.h"
#include "server/redis/commands/streams/stream_ids.h"

namespace orrery {

/// A stream that one command works on: a row for each entry, by its id. Its counters and consumer groups are "state
/// rows", of kind kRedisScore, because release 00001bd refuses a longer record but copies and sweeps such rows.
class RedisStream {
 public:
  struct Entry {
    RedisStreamId id;
    Bytes words;  ///< Fields, each with its value behind it, all length-prefixed.
    size_t word_count = 0;
  };
  using Query = RedisStreamQuery;
  struct Counters {
    uint64_t added = 0;         ///< Entries, since the stream was created.
    RedisStreamId max_deleted;  ///< By XDEL, not by trimming.
  };

  /// The key that is word `index`. nullopt: there is none. An error if it is of another type. Suspends.
  static Result<std::optional<RedisStream>> Find(RedisCall& call, size_t index);
  /// An empty one if there is none. Suspends.
  static Result<RedisStream> FindOrMake(RedisCall& call, size_t index);

  uint64_t size() const { return record_.count; }
  /// The greatest that was ever given; 0-0: none was.
  const RedisStreamId& last() const { return record_.last; }
  /// FindOrMake() did not find it.
  bool is_new() const { return is_new_; }
  RedisTransaction& transaction() const { return call_->transaction; }
  /// The key of the state row `name`.
  Bytes StateRow(ByteView name) const;

  // What follows suspends.
  Result<std::vector<Entry>> Entries(const Query& query) const;
  /// Those that exist. Requires: at most kRedisRowsPerRead.
  Result<std::map<RedisStreamId, Entry>> EntriesAt(std::span<const RedisStreamId> ids) const;
  /// Of the oldest entry; 0-0: there is none.
  Result<RedisStreamId> FirstId();
  Result<Counters> ReadCounters();
  /// Those of the state rows `keys` that exist. The same request reads the counters ahead.
  Result<std::map<Bytes, Bytes>> ReadState(std::vector<Bytes> keys);

  /// Requires: `id` is greater than last().
  Status Add(const RedisStreamId& id, std::span<const Bytes> words);
  /// False: there is none.
  Result<bool> Erase(const RedisStreamId& id);
  /// Takes off the oldest, until there are at most so many, or none is older than that. Returns how many: at most
  /// `limit`.
  Result<uint64_t> TrimTo(uint64_t size_max, uint32_t limit);
  Result<uint64_t> TrimTo(const RedisStreamId& oldest, uint32_t limit);
  /// Sets last() and the counters. Requires: no entry is greater than `last`, and counters.added >= size().
  void Reset(const RedisStreamId& last, const Counters& counters);
  /// The last step of a change. A stream without entries stays: it remembers last().
  Status Save();
  /// Instead of Save() if only state rows changed: other transactions conflict with this one, but WATCH does not fire
  /// and no blocked client is woken.
  Status SaveQuietly();

 private:
  /// The stored form of the counters, which an XADD that trims nothing need not read or write.
  struct Removals {
    uint64_t count = 0;
    RedisStreamId max_deleted;
  };

  RedisStream(RedisCall& call, Bytes place, RedisRecord record, bool is_new)
      : call_(&call), place_(std::move(place)), record_(std::move(record)), is_new_(is_new) {}
  Bytes Row(const RedisStreamId& id) const;
  RedisStreamId IdOf(const Bytes& row) const;
  Result<uint64_t> EraseOldest(RedisRange range);
  Status CountRemoved(uint64_t count, const RedisStreamId& deleted);

  RedisCall* call_;
  Bytes place_;
  RedisRecord record_;
  bool is_new_;
  std::optional<Removals> removals_;  ///< nullopt: not read yet.
  bool removals_changed_ = false;
  std::optional<RedisStreamId> first_id_;  ///< Likewise.
  uint64_t erased_ = 0;                    ///< By Erase().
};

/// Counters of streams stop at the largest number that Redis' replies and payloads can hold.
inline uint64_t RedisCappedCount(uint64_t count) {
  return std::min<uint64_t>(count, INT64_MAX);
}

}  // namespace orrery
