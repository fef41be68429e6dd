#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/availability_law.h"
#include "faults/invariants/catch_up_law.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Holds a cluster to the laws of liveness that do not wait until everything is well again: AvailabilityLaw and
/// CatchUpLaw. Looks at the world, changes nothing, and is no part of the run's fingerprint.
class LivenessWatch {
 public:
  /// `cluster` outlives the watch; `options` are those of its stores.
  LivenessWatch(SimCluster& cluster, const RegionOptions& options);

  /// After every event: looks now and then. Nobody is accused before the first look.
  void Look();
  /// What clients do, told by whoever runs them.
  /// `asks` tells while the client is there for how long it waits for others; null: for nobody.
  void OnAsked(const AvailabilityLaw::Client& client, const WorkloadClient* asks = nullptr) {
    availability_.OnAsked(client, world_.Now());
    if (asks != nullptr) asking_.insert_or_assign(client, asks);
  }
  /// Names the stores that a client cannot leave during its present operation. The cluster owes it an answer only while
  /// these are well and connected.
  using Connections = std::function<std::vector<StoreId>()>;
  void Pin(const AvailabilityLaw::Client& client, Connections connections) { pinned_[client] = std::move(connections); }
  void OnAnswered(const AvailabilityLaw::Client& client, bool succeeded) {
    availability_.OnAnswered(client, succeeded, world_.Now());
  }
  void OnLeft(const AvailabilityLaw::Client& client) {
    availability_.OnLeft(client);
    asking_.erase(client);
    pinned_.erase(client);
  }

  /// The first law that was broken: "unavailable", of the kinds "no-leader", "clients" and "no-space", or
  /// "not-caught-up".
  const LawReport& verdict() const { return verdict_; }

 private:
  ClusterSight Sight() const;
  /// Holds each region but the first to CatchUpLaw. `sight` is that of the first. Empty while it holds.
  std::string LookAtOtherRegions(const ClusterSight& first);
  bool IsCutOffFromParent(StoreId store, RegionId child) const;
  void CheckSpaceRefusals();
  /// Whether the store has yet to get what was committed a while ago in some region other than the first, be it all of
  /// it: it is a member, and no help.
  bool IsBehindElsewhere(StoreId store);
  std::string_view Ails(StoreId store) const;
  /// Whether nothing but its disk has been wrong with the store, for long enough that it must have noticed.
  bool MustHandOver(StoreId store);
  /// The store is well, and connected to the client and to every store that is.
  bool Serves(StoreId store, NodeId client) const;
  Hearing HearingOf(NodeId a, NodeId b) const;
  /// It will do nothing for a while, though it is not paused.
  bool Busy(NodeId node) const;

  SimCluster& cluster_;
  sim::World& world_;
  AvailabilityLaw availability_;
  Duration catch_up_patience_;
  CatchUpLaw catch_up_;
  std::map<RegionId, CatchUpLaw> other_regions_;
  /// What a replica shall apply next, and when that was committed.
  struct Goal {
    LogIndex index;
    Duration at{};
  };
  std::map<std::pair<StoreId, RegionId>, Goal> goals_;
  std::map<AvailabilityLaw::Client, const WorkloadClient*> asking_;
  std::map<AvailabilityLaw::Client, Connections> pinned_;
  std::map<StoreId, Duration> hanging_since_;
  uint64_t space_refusals_ = 0;
  bool space_was_low_ = false;
  Duration next_look_{};
  LawReport verdict_;
};

}  // namespace orrery::faults
