#pragma once

#include <set>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/trouble_log.h"
#include "faults/invariants/unknown_law.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Holds the clients of a simulated run to UnknownLaw. Changes nothing.
class OutcomeWatch {
 public:
  /// Both outlive it.
  OutcomeWatch(SimCluster& cluster, const TroubleLog& troubles);
  OutcomeWatch(const OutcomeWatch&) = delete;
  OutcomeWatch& operator=(const OutcomeWatch&) = delete;

  void OnFault(const FaultEntry& fault);
  /// A store is asked to stop, by a fault or otherwise, and so closes its connections.
  void OnGracefulStop();
  /// Before a client's operation. `timeout` is what the workload gives it.
  UnknownLaw::Write Begin(ClientHost& node, Duration timeout) const;
  /// After it. `before` is what the client had counted when it began.
  void End(ClientHost& node, const UnknownLaw::Write& write, const WorkloadStats& before, const WorkloadClient& client);
  /// As ClusterObserver::LongestCalm.
  Duration LongestCalm(Duration span) const;

 private:
  UnknownLaw::Sight SightOf(ClientHost& node) const;

  SimCluster& cluster_;
  const TroubleLog& troubles_;
  Duration closing_until_{0};  ///< Until then, a fault that hinders no retry may close connections.
  std::set<Duration> resets_;  ///< When the steps of delayed_duplicates reset a store's client connections.
  Duration clock_steps_{0};    ///< Their sum, in either direction.
};

}  // namespace orrery::faults
