#pragma once

#include <map>
#include <optional>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"

namespace orrery::faults {

/// Checks the invariant "slow-leader": 30 s into the fault `slow_store`, its store leads no region that has other
/// voters. It may win an election, or get a part of a split, but then hands that on as well. Only a run whose other
/// faults are splits is checked, because any other may leave no better store. Changes nothing in the world.
class SlowStoreInvariant final : public Invariant {
 public:
  /// `cluster` outlives it, and is told of a violation.
  explicit SlowStoreInvariant(SimCluster& cluster) : cluster_(cluster) {}

  void OnFault(const FaultEntry& fault) override;
  void AfterEvent() override;

 private:
  SimCluster& cluster_;
  std::optional<FaultEntry> fault_;
  Duration began_{};
  bool is_excused_ = false;
  Duration next_look_{};
  std::map<RegionId, Duration> led_since_;
};

}  // namespace orrery::faults
