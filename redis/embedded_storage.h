#pragma once

#include <memory>

#include "redis/storage.h"

namespace orrery {

namespace embedded {
class Core;
}  // namespace embedded

/// The transactions of a database within this process. `core` outlives it, and it outlives its transactions.
std::unique_ptr<RedisStorage> NewEmbeddedRedisStorage(embedded::Core& core);

}  // namespace orrery
