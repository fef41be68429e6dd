#pragma once

#include <limits>
#include <optional>
#include <span>
#include <vector>

#include "redis/command.h"

namespace orrery {

/// A stream that one command works on: a row for each entry, by its id.
class RedisStream {
 public:
  struct Entry {
    RedisStreamId id;
    Bytes words;  ///< Fields, each with its value behind it, all length-prefixed.
    size_t word_count = 0;
  };
  /// From `first` to `last`, both included.
  struct Query {
    RedisStreamId first;
    RedisStreamId last = {std::numeric_limits<uint64_t>::max(), std::numeric_limits<uint64_t>::max()};
    uint32_t limit = std::numeric_limits<uint32_t>::max();  ///< At least 1.
    bool reverse = false;
  };

  /// The key that is word `index`. nullopt: there is none. An error if it is of another type. Suspends.
  static Result<std::optional<RedisStream>> Find(RedisCall& call, size_t index);
  /// An empty one if there is none. Suspends.
  static Result<RedisStream> FindOrMake(RedisCall& call, size_t index);

  uint64_t size() const { return record_.count; }
  /// The greatest that was ever given; 0-0: none was.
  const RedisStreamId& last() const { return record_.last; }

  // What follows suspends.
  Result<std::vector<Entry>> Entries(const Query& query) const;
  /// Requires: `id` is greater than last().
  Status Add(const RedisStreamId& id, std::span<const Bytes> words);
  /// False: there is none.
  Result<bool> Erase(const RedisStreamId& id);
  /// Takes off the oldest, until there are at most so many, or none is older than that. Returns how many: at most
  /// `limit`.
  Result<uint64_t> TrimTo(uint64_t size_max, uint32_t limit);
  Result<uint64_t> TrimTo(const RedisStreamId& oldest, uint32_t limit);
  /// The last step of a change. A stream without entries stays: it remembers last().
  Status Save() { return call_->transaction.Put(place_, record_); }

 private:
  RedisStream(RedisCall& call, Bytes place, RedisRecord record)
      : call_(&call), place_(std::move(place)), record_(std::move(record)) {}
  Bytes Row(const RedisStreamId& id) const;
  RedisStreamId IdOf(const Bytes& row) const;
  Result<uint64_t> EraseOldest(RedisRange range);

  RedisCall* call_;
  Bytes place_;
  RedisRecord record_;
};

}  // namespace orrery
