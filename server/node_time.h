#pragma once

#include <cstdint>

#include "runtime/node.h"

namespace orrery {

/// Returns the time by which a store counts TTLs and expires values, in milliseconds since 1970. It is 0 until the
/// store has learned the time, and for a node that is not a store. For the simulator's checks. Does not suspend.
uint64_t KnownTimeMs(const Node& node);

}  // namespace orrery
