#pragma once

#include <cstdint>

#include "runtime/node.h"

namespace orrery {

/// The time from which a store counts TTLs and by which it expires values, in milliseconds since 1970; 0 until it has
/// learned one, and for a node that is no store. For the simulator's checks. Does not suspend.
uint64_t KnownTimeMs(const Node& node);

}  // namespace orrery
