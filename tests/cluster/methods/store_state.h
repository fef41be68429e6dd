#pragma once

#include <map>
#include <string>

#include "runtime/base/ids.h"

namespace orrery {

namespace sim {
class World;
}

/// The state of stores, by the names of its parts.
using ObservedState = std::map<std::string, std::string>;

/// Adds all that a request can change in `store`: the rows and replicated state of its regions, its small files, and
/// what its services keep in memory. It leaves out what moves by itself in an idle cluster, which is the time and the
/// limits of timestamps and ids. Between events only. Requires: the store serves.
void ObserveStore(sim::World& world, StoreId store, ObservedState& state);

}  // namespace orrery
