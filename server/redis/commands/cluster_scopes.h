#pragma once

#include <optional>

#include "server/redis/commands/command.h"
#include "server/redis/data/slots.h"

/// What the commands without a key mean at redis.cluster_address (docs/use/redis/failover.md#cluster-clients).
namespace orrery {

/// The command's row in the table. Nullopt for a command that takes keys. Does not suspend.
std::optional<RedisScope> RedisScopeOf(const RedisCommand& command);

/// The slots whose keys `call` covers: all, unless its scope is kSlots. Fails with the Redis error CLUSTERDOWN if the
/// store is cut off, and so does not know its slots. Suspends for at most 50 ms.
Result<RedisSlots> RedisSlotsCoveredBy(const RedisCall& call);

}  // namespace orrery
