#pragma once

#include <set>
#include <string>

#include "client/backup/cluster.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/state/state_checker.h"
#include "server/offline/recovery/plan.h"

namespace orrery::faults {

/// Returns the configuration of a store in a cluster that replaces one with this shape. It names no members of PD.
StoreConfig ConfigAfterLoss(const ClusterShape& shape, StoreId store, ClusterId cluster, bool is_new);
/// Both insist until `deadline`, and suspend. The `founders` run on empty disks, and get the old cluster's id.
Status FoundAgain(ClientHost& host, const std::set<StoreId>& founders, Deadline deadline);
Status FinalizeVersion(ClientHost& host, Deadline deadline);
backup::Cluster BackupClusterOf(ClientHost& host, Duration patience);

/// Runs the cluster that a recovery plan describes, on the machines of the survivors and on new ones, with a client and
/// invariants of their own. Between events only.
class RecoveredCluster {
 public:
  /// Adds the new machines and boots nothing. `old` outlives it; it outlives the world's processes.
  RecoveredCluster(SimCluster& old, const ClusterShape& shape, const recovery::Plan& plan, Random random);
  /// A cluster without data, from the old one's configuration: its founders' disks are wiped. Requires: they are down.
  RecoveredCluster(SimCluster& old, const ClusterShape& shape);

  /// Starts a store with the new cluster's configuration. Requires: it is down.
  void Boot(StoreId store);
  /// Starts all stores that are down, and the client.
  void BootAll();
  /// Starts the lost stores as they were configured, so that they may form a majority of the old cluster again.
  void BringBackLostStores();

  /// Runs `body` in a fiber of the client. Requires: BootAll.
  void RunOnClient(std::function<void(ClientHost&)> body);

  /// After every event: checks the state inside its stores, and reports to oracle().
  void CheckState() { state_checker_.Look(); }

  const ClusterOracle& oracle() const { return oracle_; }
  const std::set<StoreId>& stores() const { return stores_; }
  /// Empty if the regions cover every key once, each with all its voters on running stores. Else what is wrong.
  std::string Unsettled() const;
  /// Empty unless one of its stores has ended itself since BootAll without having been removed.
  std::string UnexplainedExit() const;

 private:
  void AddClient();
  NodeFactory FactoryOf(StoreId store);

  sim::World& world_;
  const ClusterShape shape_;
  const recovery::Plan plan_;
  ClusterOracle oracle_;
  StateChecker state_checker_{world_, oracle_};
  uint32_t replicas_ = 0;
  std::set<StoreId> stores_;
  std::set<StoreId> added_;
  std::set<StoreId> removed_;  ///< Survivors that the placement driver had removed, and refuses.
  NodeId client_node_;
  ClientHost* client_ = nullptr;
  size_t earlier_exits_ = 0;
};

}  // namespace orrery::faults
