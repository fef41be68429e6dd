#pragma once

#include <set>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"

namespace orrery::faults {

/// Sends one request that puts `store` in maintenance, or ends that. Suspends for at most two seconds.
Status AskForMaintenance(ClientHost& host, StoreId store, bool on);

/// Injects the fault `maintenance`, which is one step of the manual's rolling restart, by the requests and rules that
/// `orrery ctl store` uses. One store is in maintenance at a time.
class MaintenanceOperator {
 public:
  /// Both outlive it. `stopped`: the faults have ended, so nothing more is stopped.
  MaintenanceOperator(SimCluster& cluster, const bool& stopped) : cluster_(cluster), stopped_(stopped) {}

  /// kConflict if a maintenance is under way, or the store is gone. Otherwise Perform must follow.
  Status Claim(StoreId store);
  /// Puts the store in maintenance, and waits until can-stop agrees. The store then runs for half of the fault's time,
  /// and is down for the other half. Returns when the maintenance has ended. Suspends.
  void Perform(ClientHost& host, const FaultEntry& fault);

 private:
  /// False if it does not agree soon. Suspends.
  bool AwaitCanStop(ClientHost& host, StoreId store) const;
  void Restart(ClientHost& host, const FaultEntry& fault);
  /// Repeats the request until the store answers or is switched off. Suspends.
  void End(ClientHost& host, StoreId store) const;
  /// A late copy of a request can put a store back in maintenance. The operator would see that in `ctl health`.
  void EndStrayMaintenance(StoreId store, uint64_t look);
  /// Ends early once the faults have ended. Suspends.
  void Wait(ClientHost& host, Duration span) const;

  SimCluster& cluster_;
  const bool& stopped_;
  StoreId current_;  ///< Invalid between two maintenances.
  std::set<StoreId> watched_;
};

}  // namespace orrery::faults
