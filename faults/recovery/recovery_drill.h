#pragma once

#include <optional>
#include <set>
#include <string>

#include "faults/history/history_drill.h"
#include "faults/inject/fault_executor.h"
#include "faults/recovery/backup_drill.h"
#include "faults/recovery/later_cluster.h"
#include "faults/recovery/write_ledger.h"
#include "faults/run/failure.h"
#include "server/offline/recovery/plan.h"

namespace orrery::faults {

class DiskCrashes;

/// Ends a run with the loss of a majority instead of its last two phases: stores fail for good while faults are in
/// force and clients write, `orrery recover` runs on the disks of the others, with crashes, and the new cluster is
/// checked. docs/internals/simulated-workloads.md lists the invariants. Everything is drawn from `random`. Between
/// events only.
class RecoveryDrill {
 public:
  /// The references outlive the drill, which outlives the world's processes. Requires: a placement driver.
  RecoveryDrill(SimCluster& cluster, FaultExecutor& executor, const ClusterShape& shape, Random random);

  enum class Loss : uint8_t {
    kMajority,
    kEverything,  ///< Nothing is left to recover, so the cluster is rebuilt from its backups.
    kHistories,   ///< The same, and a HistoryDrill goes on from there.
  };
  static Loss DrawLoss(Random random);

  /// Starts its own clients, as the safety phase begins.
  void StartClients(Loss loss = Loss::kMajority);
  /// Runs the world to the end of the drill. `patience` limits each wait for the new cluster. `crashes` may be null;
  /// the drill takes it over once the old cluster has stopped. Call it once.
  std::optional<Failure> Run(Duration patience, DiskCrashes* crashes = nullptr);

 private:
  // The steps. False: the drill is over, and failure_ says whether it failed.
  bool SurveyAndPlan();
  bool Plan(std::vector<recovery::Survey> surveys);
  bool CheckPlan();
  bool Apply(StoreId store);
  bool CheckRefusedWhileUnfinished(StoreId store, bool& started);
  bool CheckLostStoreIsRefused();
  bool CheckNewCluster(Duration patience);
  bool Rebuild(Duration patience);
  /// Runs `check`, which suspends, on the new cluster's client, and then waits for all replicas.
  bool CheckOnClient(Duration patience, std::function<Result<LawReport>(ClientHost&, Deadline)> check);

  void Reshape(ClientHost& host, Random random);
  void RunOldCluster(Duration span, const std::function<bool()>& until = {});
  void AwaitProbe(std::string_view probe, uint64_t hits);
  void LoseStores();
  void StopEverything();
  void NoteSurvivingLogs(StoreId store);
  /// Adds the cluster that the plan describes, on the machines of the survivors and on new ones. Boots nothing.
  void AddRecoveredCluster();
  /// Starts the lost stores as they were configured, so that they may form a majority of the old cluster again.
  void BringBackLostStores();
  /// Empty if the new regions cover every key once, each with all its voters on the new stores. Else what is wrong.
  std::string Unsettled() const;
  /// Suspends.
  Result<LawReport> CheckNumbers(ClientHost& host, Deadline deadline) const;
  Result<LawReport> CheckData(ClientHost& host, Deadline deadline);
  bool Await(const std::function<bool()>& condition, Duration patience, const char* phase,
             const std::function<std::string()>& complaint);
  bool Fail(sim::ExitCode code, std::string outcome, std::string symptom, std::string words);

  SimCluster& cluster_;
  sim::World& world_;
  FaultExecutor& executor_;
  const ClusterShape& shape_;
  Random random_;
  WriteLedger ledger_;
  std::optional<BackupDrill> backups_;     ///< With Loss::kEverything.
  std::optional<HistoryDrill> histories_;  ///< With Loss::kHistories.
  uint64_t newest_id_ = 0;                 ///< That the old cluster is known to have issued.
  std::set<StoreId> lost_;
  recovery::Plan plan_;
  uint32_t replicas_ = shape_.replicas();  ///< Of each region of the new cluster.
  std::optional<SimCluster> recovered_;
  std::optional<Result<LawReport>> checked_;
  std::optional<Failure> failure_;
};

}  // namespace orrery::faults
