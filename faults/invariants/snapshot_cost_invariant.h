#pragma once

#include <cstdint>
#include <optional>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"

namespace orrery::faults {

/// Checks the invariant "snapshot-sent-once": however slow the link, a delivered snapshot was sent at most 1.1 times.
/// The check ends once the run has a fault that can lose a message or delay the receiver. It also needs a snapshot
/// timeout of seconds, because the delay before a resend is a fraction of that timeout. Changes nothing in the world.
class SnapshotCostInvariant final : public Invariant {
 public:
  /// `cluster` outlives it, and is told of a violation.
  explicit SnapshotCostInvariant(SimCluster& cluster);

  void OnFault(const FaultEntry& fault) override;
  void AfterEvent() override;

 private:
  uint64_t CountCrashes() const;

  SimCluster& cluster_;
  bool is_excused_;
  std::optional<uint64_t> earlier_crashes_;  ///< The world's crashes before this cluster's first event.
};

}  // namespace orrery::faults
