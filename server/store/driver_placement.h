#pragma once

#include <optional>
#include <vector>

#include "client/pd_client.h"
#include "pd/service/pd_service.h"
#include "runtime/fiber/task.h"
#include "runtime/rpc/rpc_client.h"
#include "server/store/known_cluster.h"
#include "server/store/pd_member_keeper.h"
#include "server/store/store_agent.h"

namespace orrery {

/// Where a starting process looks for its placement driver.
struct DriverHint {
  std::vector<StoreId> members;  ///< Not empty.
  KnownCluster known;            ///< What the process knew before its restart.
};

/// nullopt: the cluster has no placement driver. The configuration may be older than the driver, so the disk is asked
/// too. `groups`: the Raft groups of this store. Adds the addresses that it finds to the address book. Suspends.
std::optional<DriverHint> FindDriver(Runtime& runtime, const StoreConfig& config, const std::vector<RegionId>& groups);

/// Placement in a cluster with a placement driver: the client of the driver, the driver's service, and the store's
/// agent. Its counterpart is StaticPlacement. Owned by the node. Nothing here suspends.
class DriverPlacement {
 public:
  /// The references outlive it.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    const DriverHint& hint;
    RpcClient& rpc;
    Store& store;
    PdLeader& leader;
    EtcdLeader& etcd;
    KnownTime& time;
    VersionGate& gate;
    const DiskWatch& disk;
    const SpaceWatch& space;
    const StoreFitness& fitness;
    LoadMeter& loads;
  };

  explicit DriverPlacement(const Parts& parts);

  void RegisterAt(RpcServer& server);
  /// Begins to report to the driver and to keep the time by it. Requires: the store is started.
  void Start();
  /// This store's replica of `region` was removed.
  void OnReplicaRemoved(const Region& region);

  RpcClient& rpc() { return parts_.rpc; }
  PdClient& pd() { return pd_; }
  /// Null in a process that holds no data, and before Start.
  const StoreAgent* agent() const { return agent_ ? &*agent_ : nullptr; }
  StoreAgent* agent() { return agent_ ? &*agent_ : nullptr; }

 private:
  void FollowTime();

  Parts parts_;
  PdClient pd_;
  PdService service_;
  std::optional<MergeDriver> merges_;
  std::optional<StoreAgent> agent_;
  std::optional<PdMemberKeeper> members_;  ///< With placement.pd_members.
  Task clock_;
};

}  // namespace orrery
