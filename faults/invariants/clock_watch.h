#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/cluster_clock_invariant.h"
#include "faults/invariants/invariant.h"
#include "workloads/cluster_time.h"

namespace orrery::faults {

/// Follows the time that the stores know, for workloads and for ClusterClockInvariant. Changes nothing in the world.
class ClockWatch final : public Invariant {
 public:
  /// `cluster` outlives the watch.
  explicit ClockWatch(SimCluster& cluster)
      : cluster_(cluster), shape_(cluster.shape()), invariant_(shape_.stores, cluster.world().wall_epoch()) {}

  const ClusterTime& cluster_time() const { return cluster_time_; }
  void OnTimeSet(uint64_t time_ms) { invariant_.OnTimeSet(time_ms, cluster_.world().Now()); }
  void OnFault(const FaultEntry& fault) override { invariant_.OnFault(fault); }

  /// For a cluster that follows that of `earlier` in one world: it may inherit its time, and the clocks stay as they
  /// are.
  void ContinueFrom(const ClockWatch& earlier) {
    invariant_ = earlier.invariant_;
    std::set<NodeId> voters;
    for (const StoreId founder : cluster_.site().founders) voters.insert(NodeIdOf(founder));
    invariant_.OnVoters(voters);
  }

  void AfterEvent() override;

 private:
  void NoteStaticVoters();
  void NoteDriverVoters();

  SimCluster& cluster_;
  const ClusterShape& shape_;
  ClusterTime cluster_time_;
  std::vector<uint64_t> store_times_ms_;
  ClusterClockInvariant invariant_;
  LogIndex noted_decision_;
  uint64_t noted_conf_version_ = 0;
};

}  // namespace orrery::faults
