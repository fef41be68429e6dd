#pragma once

#include <memory>

#include "runtime/base/ids.h"

namespace orrery::sim {
class World;
}

namespace orrery::faults {

class ClusterOracle;
class PromiseLedger;

/// Checks the state inside the stores of one cluster (docs/simulate/invariants.md). It makes no event and changes
/// nothing, so the fingerprint is the same with and without it. Between events only.
class StateChecker {
 public:
  /// Becomes the listener of ClusterOracle::OnReplicaChange, and reports violations to `oracle`. The arguments outlive
  /// it. Without a `ledger` the state is not compared with answers and locks.
  StateChecker(sim::World& world, ClusterOracle& oracle, PromiseLedger* ledger = nullptr);
  ~StateChecker();

  /// Checks this store from now on, whenever it runs. Requires: the world has its node.
  void Watch(StoreId store);
  /// No fault is active from now on, so marks must not stay behind either.
  void OnHealed();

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
