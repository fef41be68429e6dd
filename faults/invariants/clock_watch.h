#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/cluster_clock_invariant.h"
#include "faults/invariants/invariant.h"
#include "server/node_time.h"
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

  void AfterEvent() override {
    store_times_ms_.clear();
    for (const StoreId store : cluster_.stores()) {
      if (const Node* node = cluster_.world().NodeOf(NodeIdOf(store))) store_times_ms_.push_back(KnownTimeMs(*node));
    }
    cluster_time_.Note(store_times_ms_);
    // A store of release 0.1.0 cannot be asked for its clock.
    if (shape_.mixed_releases) return;
    if (!shape_.placement) NoteStaticVoters();
    const Duration now = cluster_.world().Now();
    if (invariant_.Look(store_times_ms_, now).empty()) return;
    // A store that was paused within its turn has already seen the time at which that ends.
    auto time_ms = store_times_ms_.begin();
    for (const StoreId store : cluster_.stores()) {
      if (cluster_.world().NodeOf(NodeIdOf(store)) == nullptr) continue;
      const Duration early = std::max(cluster_.world().LoopBusyUntil(NodeIdOf(store)), now) - now;
      *time_ms -= std::min(*time_ms, static_cast<uint64_t>(early / milliseconds(1)));
      ++time_ms;
    }
    const std::string words = invariant_.Look(store_times_ms_, now);
    if (!words.empty()) cluster_.Break("time-moved-by-minority", words, "");
  }

 private:
  void NoteStaticVoters() {
    for (const auto& [id, region] : cluster_.oracle().region_laws().regions()) {
      if (region.epoch.conf_version == std::exchange(noted_conf_version_, region.epoch.conf_version)) continue;
      std::set<NodeId> voters;
      for (const RegionMember& member : region.members) {
        if (!member.learner) voters.insert(NodeIdOf(member.life.store));
      }
      invariant_.OnVoters(voters);
    }
  }

  SimCluster& cluster_;
  const ClusterShape& shape_;
  ClusterTime cluster_time_;
  std::vector<uint64_t> store_times_ms_;
  ClusterClockInvariant invariant_;
  uint64_t noted_conf_version_ = 0;
};

}  // namespace orrery::faults
