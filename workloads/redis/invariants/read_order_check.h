#pragma once

#include <string>

#include "workloads/redis/operations/command_operations.h"

namespace orrery {

/// Checks that a GET, which takes no timestamp, is ordered consistently with the operations that do. A native client
/// creates the string `key` in one phase, as late after its start as stores allow, while a Redis client reads it
/// between timestamps. The commit must lie above the timestamp before each read that missed it, and not above the one
/// after each read that found it.
///
/// Returns the violation; empty if there is none. Suspends, and fails as RedisVisit::Ask. `key` is used only once.
Result<std::string> CheckReadOrder(const CommandOperations::Access& access, const Bytes& key, Random& random);

}  // namespace orrery
