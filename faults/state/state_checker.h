#pragma once

#include <memory>

#include "runtime/base/ids.h"

namespace orrery::sim {
class World;
}

namespace orrery::faults {

class ClusterOracle;

/// Checks the state inside the stores of one cluster (docs/simulate/state-checks.md). It makes no event and changes
/// nothing, so the fingerprint is the same with and without it. Between events only.
class StateChecker {
 public:
  /// Becomes the listener of ClusterOracle::OnReplicaChange, and reports violations to `oracle`. Both arguments outlive
  /// it.
  StateChecker(sim::World& world, ClusterOracle& oracle);
  ~StateChecker();

  /// Checks this store from now on, whenever it runs. Requires: the world has its node.
  void Watch(StoreId store);

  /// After an event: checks the stores that have run since the last call, and the replicas that have changed. Checks
  /// whose cost grows with a store's state are spread over its events, so that the cost per event is bounded.
  void Look();
  /// Runs every check on every store and replica now.
  void LookAtEverything();

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace orrery::faults
