#pragma once

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"

namespace orrery::faults {

/// "snapshot-sent-once": however thin the link, a snapshot that is delivered was sent at most 1.1 times. Judged until
/// the run has a fault that can lose a message or hold up the receiver, and only with a patience of seconds, of which
/// the time before a repetition is a part. Changes nothing in the world.
class SnapshotCostInvariant {
 public:
  /// `cluster` outlives it, and is told of a violation.
  explicit SnapshotCostInvariant(SimCluster& cluster);

  /// When a fault of any kind has begun.
  void OnFault(const FaultEntry& fault);
  /// After every event.
  void Look();

 private:
  SimCluster& cluster_;
  bool is_excused_;
};

}  // namespace orrery::faults
