#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "runtime/base/function_ref.h"
#include "server/redis/commands/streams/id_spans.h"
#include "server/redis/commands/streams/stream.h"

namespace orrery {

/// An entry that was delivered to a consumer and is not acknowledged.
struct RedisPending {
  RedisStreamId id;
  Bytes consumer;
  uint64_t delivered_ms = 0;  ///< The last time, since 1970.
  uint64_t deliveries = 1;
};

/// A consumer in a consumer group of a stream.
struct RedisConsumer {
  Bytes name;
  uint64_t seen_ms = 0;  ///< When it last read or claimed, since 1970.
  RedisIdSpans pending = {};
};

/// A consumer group that one command works on. docs/internals/redis-layout.md describes its rows. Functions that return
/// a Status or a Result suspend, and fail with kCorruption on a malformed row. The stream outlives the group, and is
/// not moved.
class RedisGroup {
 public:
  /// How far the group has read in its stream.
  struct Position {
    RedisStreamId last_delivered;
    std::optional<uint64_t> entries_read;  ///< nullopt: unknown.
  };

  /// nullopt: there is none. The consumer `expected`, if any, is read ahead.
  static Result<std::optional<RedisGroup>> Find(RedisStream& stream, const Bytes& name,
                                                const Bytes* expected = nullptr);
  /// The same for the key that is word `key`, which may not exist. `stream` receives it.
  static Result<std::optional<RedisGroup>> Find(RedisCall& call, size_t key, std::optional<RedisStream>& stream,
                                                const Bytes& name, const Bytes* expected = nullptr);
  /// By name.
  static Result<std::vector<RedisGroup>> All(RedisStream& stream);
  /// A new one, which Save() stores.
  RedisGroup(RedisStream& stream, Bytes name) : stream_(&stream), name_(std::move(name)) {}

  const Bytes& name() const { return name_; }
  Position& position() { return position_; }
  uint64_t consumer_count() const { return consumer_count_; }
  uint64_t pending_count() const { return pending_.size(); }

  /// Null: there is none. The group owns it.
  Result<RedisConsumer*> FindConsumer(const Bytes& name);
  /// By name, as they were last saved.
  Result<std::vector<RedisConsumer>> Consumers() const;
  /// Creates the consumer if there is none, and notes that it was seen now. The group owns it.
  Result<RedisConsumer*> UseConsumer(const Bytes& name);
  /// Drops its pending entries too, and returns their number.
  Result<uint64_t> EraseConsumer(const Bytes& name);

  /// Those that are pending. Requires: at most kRedisRowsPerRead.
  Result<std::map<RedisStreamId, RedisPending>> FindPending(std::span<const RedisStreamId> ids) const;
  /// Of one consumer, or of all if it is null. Fewer than query.limit only at the end of the range. Requires:
  /// query.limit <= kRedisRowsPerRead, and not query.reverse with a consumer.
  Result<std::vector<RedisPending>> ListPending(const RedisStreamQuery& query, RedisConsumer* consumer = nullptr);
  /// ListPending() page by page, for any limit, until `visit` returns false. It may change the entries of its page.
  Status VisitPending(RedisStreamQuery query, RedisConsumer* consumer, uint32_t page_size,
                      FunctionRef<Result<bool>(std::vector<RedisPending>& page)> visit);
  /// `old`: the entry as it is pending now, or null. Requires: its consumer exists.
  Status PutPending(const RedisPending& entry, const RedisPending* old);
  Status ErasePending(const RedisPending& entry);

  /// The last step of a change; saves the stream quietly.
  Status Save();
  /// Instead of Save(): removes it with all its rows, and wakes the clients that are blocked on the stream.
  Status Destroy();

 private:
  static Result<RedisGroup> Decode(RedisStream& stream, Bytes name, ByteView value);
  /// What the group's rows of one kind begin with.
  Bytes Rows(char kind) const;
  Bytes OwnedRows(const Bytes& consumer) const;
  Result<std::vector<KeyValue>> ScanSpans(const Bytes& rows, RedisIdSpans& spans, const RedisStreamQuery& query) const;
  Status CacheConsumer(const Bytes& name, const Bytes* value);
  Status SetOwned(const RedisPending& entry, bool owned);

  RedisStream* stream_;
  Bytes name_;
  Position position_;
  uint64_t consumer_count_ = 0;
  RedisIdSpans pending_;
  /// Those that were looked up, and that Save() writes. nullopt: there is none.
  std::map<Bytes, std::optional<RedisConsumer>> consumers_;
};

/// The error of XPENDING, XCLAIM and XAUTOCLAIM, and the beginning of XREADGROUP's.
std::string RedisNoGroupText(ByteView key, ByteView group);
/// The error of XGROUP and XINFO, for a stream that exists.
Status RedisNoGroupInStream(ByteView key, ByteView group);

/// The milliseconds from `then_ms` to `now_ms`; 0 if it is later.
inline uint64_t RedisIdleMs(uint64_t then_ms, uint64_t now_ms) {
  return now_ms > then_ms ? now_ms - then_ms : 0;
}

}  // namespace orrery
