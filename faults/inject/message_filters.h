#pragma once

#include <cstdint>

#include "runtime/base/ids.h"
#include "sim/world_options.h"

namespace orrery::faults {

/// Takes the Raft messages of one region out of the envelopes between stores. Everything else passes.
sim::MessageFilter DropRegion(RegionId region);
/// Drops the requests of one method of the native protocol. Everything else passes.
sim::MessageFilter DropMethod(uint16_t method);

}  // namespace orrery::faults
