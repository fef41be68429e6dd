#include "server/redis/commands/streams/progress.h"

namespace orrery {
namespace {

/// Whether XDEL may have left a hole among the entries from `id` on.
Result<bool> MayHaveHoleFrom(RedisStream& stream, const RedisStreamId& id) {
  ORRERY_ASSIGN_OR_RETURN(const RedisStream::Counters counters, stream.ReadCounters());
  if (stream.size() == 0 || counters.max_deleted == RedisStreamId() || counters.max_deleted < id) return false;
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId first, stream.FirstId());
  return first <= counters.max_deleted;
}

/// How many entries were ever added up to `id`. The counters tell that only at the ends of the stream.
Result<std::optional<uint64_t>> CountAddedUpTo(RedisStream& stream, const RedisStreamId& id) {
  const std::optional<uint64_t> unknown;
  ORRERY_ASSIGN_OR_RETURN(const RedisStream::Counters counters, stream.ReadCounters());
  if (counters.added == 0) return std::optional(counters.added);
  if (id > stream.last()) return unknown;
  if (id == stream.last() || stream.size() == 0) return std::optional(counters.added);
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId first, stream.FirstId());
  if (id > first || counters.max_deleted >= first) return unknown;
  return std::optional(counters.added - stream.size() + (id == first ? 1 : 0));
}

}  // namespace

Status AdvanceRedisGroup(RedisStream& stream, RedisGroup::Position& position, const RedisStreamId& id) {
  position.last_delivered = id;
  ORRERY_ASSIGN_OR_RETURN(const bool hole, MayHaveHoleFrom(stream, id));
  if (position.entries_read && !hole) {
    position.entries_read = RedisCappedCount(*position.entries_read + 1);
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(position.entries_read, CountAddedUpTo(stream, id));
  return Status::Ok();
}

Result<std::optional<int64_t>> RedisGroupLag(RedisStream& stream, const RedisGroup::Position& position) {
  ORRERY_ASSIGN_OR_RETURN(const RedisStream::Counters counters, stream.ReadCounters());
  ORRERY_ASSIGN_OR_RETURN(const bool hole, MayHaveHoleFrom(stream, position.last_delivered));
  std::optional<uint64_t> read = position.entries_read;
  if (!read || hole || counters.added == 0) {
    ORRERY_ASSIGN_OR_RETURN(read, CountAddedUpTo(stream, position.last_delivered));
  }
  return read ? std::optional(static_cast<int64_t>(counters.added - *read)) : std::nullopt;
}

}  // namespace orrery
