#pragma once

#include <optional>

#include "runtime/node.h"

namespace orrery {

class StoreData;
class StoreProtocols;
class StoreServices;

/// The three layers of a store that serves (server/node/). They live as long as the node.
struct NodeLayers {
  StoreData& data;
  StoreServices& services;
  StoreProtocols& protocols;
};

/// Nothing while the store starts, and for a node that CreateNode did not make. For the simulator's checks. Does not
/// suspend.
std::optional<NodeLayers> LayersOf(Node& node);

}  // namespace orrery
