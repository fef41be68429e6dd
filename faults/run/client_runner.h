#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/cluster/sim_observer.h"
#include "faults/invariants/operation_bound.h"
#include "faults/run/client_names.h"
#include "faults/run/simulation.h"
#include "faults/scenario/run_plan.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Runs the clients of a run's workloads, and tells the invariants about their operations. Between events only, except
/// for ClientOf.
class ClientRunner {
 public:
  /// The references outlive the runner, which outlives the world's processes.
  ClientRunner(const RunPlan& plan, const SimulationOptions& options, const ClientNames& names, SimCluster& cluster,
               Random random);

  const std::vector<std::unique_ptr<Workload>>& workloads() const { return workloads_; }
  /// A client in the process `node`, for steps other than operations.
  WorkloadClient ClientOf(ClientHost& node, uint32_t index, Random random) const;

  /// Starts every client. Those of built-in workloads go on until Stop(), unless the run loses its majority.
  void Start();
  /// The first phase is over, so the clients of modules begin no more steps.
  void OnFaultsEnded() { have_faults_ended_ = true; }
  /// Redis clients leave these stores, and connect only to others until the next call. Any client notices now that it
  /// is connected to a process that has died, as TCP's keepalive would make it.
  void Reconnect(const std::set<StoreId>& avoided);
  /// No operation begins from now on.
  void Stop() { is_stopped_ = true; }
  uint32_t operations_under_way() const { return under_way_; }

  /// An operation or the final reads of `workload` have ended.
  void OnProgressOf(Workload& workload);
  /// For SimulationOptions::stop_at: the workload that it names, once after each OnProgressOf; otherwise null.
  Workload* TakeCheckDue() { return std::exchange(check_due_, nullptr); }

 private:
  /// `number` counts the clients of all workloads.
  void RunClient(ClientHost& node, size_t workload_index, uint32_t index, uint32_t number);
  void RunOperation(ClientHost& node, size_t workload_index, WorkloadClient& client, OperationBound::Client& watched,
                    const Operation& operation);

  const RunPlan& plan_;
  const SimulationOptions& options_;
  SimCluster& cluster_;
  const Random random_;
  OperationBound& bound_;
  const ClientNames& names_;
  const SimObserver observer_;
  const std::vector<std::unique_ptr<Workload>> workloads_;
  std::set<NodeId> redis_processes_;
  uint32_t under_way_ = 0;
  bool have_faults_ended_ = false;
  bool is_stopped_ = false;
  Workload* check_due_ = nullptr;
};

}  // namespace orrery::faults
