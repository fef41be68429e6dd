#pragma once

#include <vector>

#include "api/region.h"
#include "server/node_layers.h"

namespace orrery::faults {

/// A data region that a store leads, with whether it is awake and has a change index.
struct LedRegion {
  const Region* region = nullptr;  ///< Valid until the store runs again.
  bool is_awake = false;           ///< False too where the store's options never let a region sleep.
  bool has_change_index = false;
};

/// The data regions that a store leads. Reads memory only.
std::vector<LedRegion> LedRegionsOf(const NodeLayers& layers);

}  // namespace orrery::faults
