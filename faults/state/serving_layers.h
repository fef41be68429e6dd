#pragma once

#include <optional>

#include "server/node_layers.h"
#include "sim/world.h"

namespace orrery::faults {

/// The layers of the store that runs on a machine. Nothing if the machine is down, or its store does not serve yet.
inline std::optional<NodeLayers> ServingLayers(sim::World& world, NodeId machine) {
  Node* const node = world.NodeOf(machine);
  return node == nullptr ? std::nullopt : LayersOf(*node);
}

}  // namespace orrery::faults
