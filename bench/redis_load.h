#pragma once

#include <cstdint>

#include "bench/load.h"
#include "runtime/base/status.h"

namespace orrery::bench {

/// Runs a load of SET or GET commands against a Redis server on `port` of the loopback, with one connection for each
/// client. A GET of a missing key counts as an error. kInvalidArgument: a rate is offered. kUnavailable: a connection
/// is refused, lost or silent. Blocks.
Result<LoadResult> LoadRedis(uint16_t port, const LoadOptions& options);

}  // namespace orrery::bench
