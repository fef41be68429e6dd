#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/availability_law.h"
#include "faults/invariants/catch_up_law.h"
#include "faults/invariants/request_invariant.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Holds a cluster to the laws of liveness that do not wait until everything is well again: AvailabilityLaw,
/// RequestInvariant and CatchUpLaw. Looks at the world, changes nothing, and is no part of the run's fingerprint.
class LivenessWatch {
 public:
  /// `cluster` outlives the watch; `options` are those of its stores.
  LivenessWatch(SimCluster& cluster, const RegionOptions& options);

  /// After every event: looks now and then. Nobody is accused before the first look.
  void Look();
  /// What clients do, told by whoever runs them.
  struct Asker {
    /// Tells while the client is there for how long it waits for others; null: for nobody.
    const WorkloadClient* client = nullptr;
    const RegionTap* tap = nullptr;  ///< Tells which regions it needs; null: all.
    size_t workload = SIZE_MAX;
    Duration timeout{};  ///< Of the operation.
  };
  void OnAsked(const AvailabilityLaw::Client& client, const Asker& asker);
  void OnAsked(const AvailabilityLaw::Client& client) { OnAsked(client, Asker()); }
  /// Names the stores that a Redis client cannot leave during its present operation. The cluster owes it an answer only
  /// while these are well and connected. Its operations need the regions that hold Redis keys.
  using Connections = std::function<std::vector<StoreId>()>;
  void Pin(const AvailabilityLaw::Client& client, Connections connections) { pinned_[client] = std::move(connections); }
  void OnAnswered(const AvailabilityLaw::Client& client, bool succeeded);
  /// The operation was refused with a proved cause, or skipped. That is neither a success nor a failure.
  void OnDeclined(const AvailabilityLaw::Client& client);
  void OnLeft(const AvailabilityLaw::Client& client) {
    availability_.OnLeft(client);
    asking_.erase(client);
    pinned_.erase(client);
  }

  /// The first law that was broken: "unavailable", of the kinds "no-leader", "clients", "no-space" and those of
  /// RequestInvariant, or "not-caught-up".
  const LawReport& verdict() const { return verdict_; }
  /// How often each invariant was in force while faults were active: "timeouts", "failures" and "catch_up". The first
  /// goes on growing for some seconds after that (RequestInvariant::FollowEnded).
  std::map<std::string, JudgedShare> Judged() const;
  void OnLastFault();
  const TroubleLog& troubles() const { return log_; }

 private:
  struct Asking {
    Asker asker;
    uint64_t mark = 0;  ///< Of the tap, when the operation began.
    bool under_way = false;
    RequestInvariant::Request request;
  };

  RegionSights Sights();
  /// Holds each region to CatchUpLaw, and says in `sights` who is behind. Empty while it holds.
  std::string LookAtReplicas(RegionSights& sights);
  void CountInstalls(const RegionSights& sights);
  void LookAtClients();
  const RequestInvariant::Request& End(const AvailabilityLaw::Client& client);
  void NoteNeeds(const AvailabilityLaw::Client& client, Asking& asking);
  void NoteAttempts(Asking& asking);
  /// Whether raw requests to these regions must work without the placement driver.
  bool WorksWithoutDriver(const std::set<RegionId>& regions) const;
  /// As ClusterSight::needs_all.
  std::string_view WhyAllAreNeeded(RegionId region, const ClusterSight& sight) const;
  bool MayAwaitSnapshot();
  JudgedShare JudgedForCatchUp() const;
  bool IsCutOffFromParent(const RegionSights& sights, StoreId store, RegionId child) const;
  /// Whether an injected error or short timeout has made a transaction leave locks that may not have expired yet.
  bool AreLocksAbandoned();
  void CheckSpaceRefusals();
  /// Whether the store has yet to get what was committed a while ago, be it all of it: it is a member, and no help.
  bool IsBehind(RegionId region, const ClusterSight& sight, const ClusterSight::Store& store);
  std::string_view Ails(StoreId store) const;
  /// Whether nothing but its disk has been wrong with the store, for long enough that it must have noticed.
  bool MustHandOver(StoreId store);
  /// The store is well, and connected to the client and to every store that is.
  bool Serves(StoreId store, NodeId client) const;
  /// A broken link between two stores counts as working once they have had time to bypass it.
  Hearing HearingOf(NodeId a, NodeId b) const;
  Hearing DirectHearingOf(NodeId a, NodeId b) const;
  void NoteBypasses();
  /// A fault keeps it busy for a while, though it is not paused.
  bool Busy(NodeId node) const;

  SimCluster& cluster_;
  sim::World& world_;
  TroubleLog log_;
  AvailabilityLaw availability_;
  RequestInvariant requests_;
  Duration catch_up_patience_;
  Duration snapshot_patience_;
  Duration stop_within_;
  Duration hand_over_within_;
  uint64_t snapshots_begun_ = 0;
  Duration snapshot_begun_at_{};
  std::optional<JudgedShare> catch_up_under_faults_;
  std::map<RegionId, CatchUpLaw> catch_up_;
  std::map<RegionId, uint64_t> installs_seen_;
  /// Snapshots that a store has sent or taken, by region.
  std::map<StoreId, std::map<RegionId, uint64_t>> installs_;
  /// What a replica shall apply next, and when that was committed.
  struct Goal {
    LogIndex index;
    Duration at{};
    bool missed = false;  ///< At the last look.
  };
  std::map<std::pair<StoreId, RegionId>, Goal> goals_;
  std::map<AvailabilityLaw::Client, Asking> asking_;
  std::map<AvailabilityLaw::Client, Connections> pinned_;
  std::map<StoreId, Duration> hanging_since_;
  /// Broken links that every other running store could relay, and since when.
  std::map<std::pair<NodeId, NodeId>, Duration> bypassable_since_;
  uint64_t boots_ = 0;  ///< Of all stores, at the last look.
  uint64_t abandonments_ = 0;
  Duration locks_expire_at_{};
  uint64_t space_refusals_ = 0;
  bool space_was_low_ = false;
  Duration next_look_{};
  LawReport verdict_;
};

}  // namespace orrery::faults
