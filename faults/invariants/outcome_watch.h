#pragma once

#include <set>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"
#include "faults/invariants/unknown_law.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Holds the clients of a simulated run to UnknownLaw. Changes nothing.
class OutcomeWatch final : public Invariant {
 public:
  /// `cluster` outlives it.
  explicit OutcomeWatch(SimCluster& cluster) : cluster_(cluster) {}

  void OnFault(const FaultEntry& fault) override;
  /// Before a client's operation. `timeout` is what the workload gives it.
  UnknownLaw::Write Begin(ClientHost& node, Duration timeout) const;
  /// After it. `before` is what the client had counted when it began.
  void End(ClientHost& node, const UnknownLaw::Write& write, const WorkloadStats& before, const WorkloadClient& client);

 private:
  UnknownLaw::Sight SightOf(ClientHost& node) const;

  SimCluster& cluster_;
  Duration clock_steps_{0};  ///< The sum of the steps of all wall clocks, in either direction.
};

}  // namespace orrery::faults
