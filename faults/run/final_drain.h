#pragma once

#include <functional>

#include "faults/cluster/sim_cluster.h"
#include "faults/inject/region_operator.h"
#include "faults/run/failure.h"
#include "runtime/base/random.h"

namespace orrery::faults {

/// Checks the invariant "regions-unsettled" in a healed cluster with a placement driver. The regions must eventually
/// cover all keys, each with the configured number of replicas. Some runs with a spare store also drain a store, which
/// must end empty. The caller runs the world.
class FinalDrain {
 public:
  /// How long placement may take, in simulated time.
  static constexpr Duration kPatience = seconds(600);

  /// Begins the drain, if `draw` chooses one. `on_stop` is called when the drained store is asked to restart. `cluster`
  /// outlives the world's run.
  FinalDrain(SimCluster& cluster, RegionOperator& regions, bool has_spares, Random draw, std::function<void()> on_stop);

  bool IsDone() const;
  /// What is left to do. Requires: !IsDone().
  Failure Complaint() const;

 private:
  bool IsEmptied() const;

  SimCluster& cluster_;
  StoreId drained_;
};

}  // namespace orrery::faults
