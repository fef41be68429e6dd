#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "client/pd_client.h"
#include "pd/service/keyspace_keeper.h"
#include "pd/service/pd_service.h"
#include "runtime/fiber/task.h"
#include "runtime/rpc/rpc_client.h"
#include "server/store/addresses/address_service.h"
#include "server/store/addresses/address_watch.h"
#include "server/store/known_cluster.h"
#include "server/store/pd_member_keeper.h"
#include "server/store/store_agent.h"

namespace orrery {

/// Tells a starting process where to look for PD.
struct DriverHint {
  std::vector<StoreId> members;  ///< The stores that are believed to run PD. It is never empty.
  KnownCluster known;            ///< What the process knew about the cluster before its restart.
};

/// Finds PD's members, or returns nullopt if the cluster has no PD. The configuration may predate PD, so this also
/// reads the data directory, and adds the addresses found there to the address book. `groups` lists the Raft groups of
/// this store. Suspends.
std::optional<DriverHint> FindDriver(Runtime& runtime, const StoreConfig& config, const std::vector<RegionId>& groups);

/// Holds the placement components of a store in a cluster with PD: the PD client, the PD service and the store's agent.
/// StaticPlacement is its counterpart for a cluster without PD. Owned by the node. Nothing here suspends.
class DriverPlacement {
 public:
  /// The dependencies, which must outlive this object.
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
    SettingsKeeper& settings;
    const DiskWatch& disk;
    const SpaceWatch& space;
    StoreFitness& fitness;
    const LinkTable& links;
    LoadMeter& loads;
  };

  explicit DriverPlacement(const Parts& parts);

  void RegisterAt(RpcServer& server);
  /// Starts reporting to PD and following PD's time. Requires: the store is started.
  void Start();
  /// Called when this store's replica of `region` was removed. If that is PD's region, the PD client learns its
  /// members.
  void OnReplicaRemoved(const Region& region);

  RpcClient& rpc() { return parts_.rpc; }
  PdClient& pd() { return pd_; }
  /// The store's agent; null before Start, and in a process that holds no data.
  const StoreAgent* agent() const { return agent_ ? &*agent_ : nullptr; }
  StoreAgent* agent() { return agent_ ? &*agent_ : nullptr; }

 private:
  void FollowTime();
  void WatchAddresses();

  Parts parts_;
  PdClient pd_;
  KeyspaceKeeper keyspaces_;
  PdService service_;
  std::optional<MergeDriver> merges_;
  std::optional<StoreAgent> agent_;
  std::optional<PdMemberKeeper> members_;  ///< Present only if this process plans placement.
  Task settings_follower_;
  Task clock_;
  std::unique_ptr<joining::Dialer> dialer_;  ///< Null if the configuration makes none.
  AddressService address_service_;
  std::optional<AddressWatch> address_watch_;
  Task greeter_;
};

}  // namespace orrery
