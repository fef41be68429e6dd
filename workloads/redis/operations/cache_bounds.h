#pragma once

#include "runtime/base/time.h"

namespace orrery {

/// How often a client with a stale cache polls its store, and the least time that it waits for the reply.
inline constexpr Duration kCachePoll = milliseconds(100);
inline constexpr Duration kCachePollPatience = milliseconds(500);
/// The documented four seconds on a store's slow clock, and the interval at which it looks at that.
inline constexpr Duration kStaleCacheMax = milliseconds(4400);

}  // namespace orrery
