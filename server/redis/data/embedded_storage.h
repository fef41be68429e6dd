#pragma once

#include <memory>

#include "server/redis/data/storage.h"

namespace orrery {

namespace embedded {
class Core;
}  // namespace embedded

/// The transactions of a database within this process. `core` and `backups`, which may be null, outlive it, and it
/// outlives its transactions.
std::unique_ptr<RedisStorage> NewEmbeddedRedisStorage(embedded::Core& core, RedisBackups* backups = nullptr);

}  // namespace orrery
