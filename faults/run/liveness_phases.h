#pragma once

#include <functional>
#include <set>
#include <string>

#include "faults/cluster/sim_cluster.h"
#include "faults/inject/fault_executor.h"
#include "faults/invariants/judged_share.h"
#include "faults/invariants/operation_bound.h"
#include "faults/run/client_runner.h"

namespace orrery::faults {

/// Runs the two phases in which liveness is judged, after the faults have stopped changing
/// (docs/simulate/invariants.md). Violations go to the cluster. Between events only.
class LivenessPhases {
 public:
  /// The references outlive it. `is_broken` is asked after every event, and ends a phase. `limit` is the run's liveness
  /// limit.
  LivenessPhases(SimCluster& cluster, FaultExecutor& executor, ClientRunner& clients, std::function<bool()> is_broken,
                 Duration limit);

  /// Ends the changing faults, runs the phase with frozen faults if the run has one, and heals the cluster. Returns
  /// kConditionMet unless the world cannot go on.
  sim::RunOutcome RunFrozen(const Random& random);
  /// Judges every client. Returns as RunFrozen. Requires: the cluster is healed and whole.
  sim::RunOutcome RunHealed();

  /// The replicas that had to catch up while the faults were frozen, among all.
  const JudgedShare& caught_up() const { return caught_up_; }

 private:
  /// Runs the world until `is_done`, which is asked at regular times, holds, or until `span` has passed.
  sim::RunOutcome Await(const std::function<bool()>& is_done, Duration span);
  sim::RunOutcome JudgeCore(const std::set<StoreId>& outsiders, const std::string& circumstances);
  /// Empty if every replica in `core` has applied its region's position; otherwise the first that has not, in words. No
  /// operation's time counts while those that have are no quorum: the region then waits for a copy of its data.
  std::string LookAtReplicas(const std::set<StoreId>& core, const SimCluster::Positions& positions);
  void NotePhase(const std::string& words);

  SimCluster& cluster_;
  sim::World& world_;
  FaultExecutor& executor_;
  ClientRunner& clients_;
  OperationBound& bound_;
  const std::function<bool()> is_broken_;
  const Duration limit_;
  bool is_look_due_ = false;
  JudgedShare caught_up_;
};

}  // namespace orrery::faults
