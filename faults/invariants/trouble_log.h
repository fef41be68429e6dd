#pragma once

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"

namespace orrery::faults {

/// Records when no fault hindered any store, client or link. Workloads hold the cluster to stricter rules in such calm
/// stretches. It checks nothing itself. Times are on the simulator's clock.
class TroubleLog final : public Invariant {
 public:
  /// `cluster` outlives the log.
  explicit TroubleLog(SimCluster& cluster);

  void OnFault(const FaultEntry& fault) override;
  void AfterEvent() override;
  /// A store is asked to stop, by a fault or otherwise, and so closes its connections.
  void OnGracefulStop();
  /// Redis clients do not see the locks that a store waits for, so abandoned locks count as trouble from now on.
  void OnRedisClient() { has_redis_clients_ = true; }

  /// As ClusterObserver::LongestCalm. A store that is down and a member of no region is no trouble.
  Duration LongestCalm(Duration span) const;

 private:
  /// A store that is paused while the cluster is initialised may still drop input when the workloads begin.
  void NoteEarlyPauses();
  bool IsAnyStoreInTrouble();
  bool IsAnyClientInTrouble();
  /// A broken link between two stores counts as working once they have had time to bypass it.
  bool IsAnyLinkInTrouble();
  bool Ails(StoreId store) const;
  /// A fault keeps it busy for a while, though it is not paused.
  bool IsBusy(NodeId node) const;
  bool IsImpaired(NodeId a, NodeId b) const;
  /// Whether an injected error or short timeout has made a transaction leave locks that may not have expired yet.
  bool AreLocksAbandoned();

  SimCluster& cluster_;
  sim::World& world_;
  Duration next_look_{};
  Duration calm_from_{};
  std::vector<std::pair<Duration, Duration>> calms_;  ///< Those that are over.
  Duration closing_until_{};           ///< Until then, a fault that hinders no retry may close connections.
  std::set<Duration> resets_;          ///< When the steps of delayed_duplicates reset a store's client connections.
  std::map<StoreId, uint64_t> boots_;  ///< At the last look.
  std::set<NodeId> paused_;            ///< Stores that a look has found paused, until they resume.
  /// Broken links that every other running store could relay, and since when.
  std::map<std::pair<NodeId, NodeId>, Duration> bypassable_since_;
  bool has_redis_clients_ = false;
  uint64_t abandonments_ = 0;
  Duration locks_expire_at_{};
};

}  // namespace orrery::faults
