#pragma once

#include <optional>

#include "server/redis/commands/streams/group.h"

/// Computes a consumer group's progress: the entries-read and lag of XINFO. Both follow from counters, without a scan
/// of the entries, so they are unknown while a deleted entry may lie ahead of the group. Functions suspend.
namespace orrery {

/// Moves `position` to the entry `id`, the next one that the group is given.
Status AdvanceRedisGroup(RedisStream& stream, RedisGroup::Position& position, const RedisStreamId& id);
/// How many entries the group has yet to be given. nullopt: unknown.
Result<std::optional<int64_t>> RedisGroupLag(RedisStream& stream, const RedisGroup::Position& position);

}  // namespace orrery
