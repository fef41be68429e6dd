#pragma once

#include "pd/service/pd_leader.h"
#include "runtime/rpc/rpc_server.h"

namespace orrery {

class EtcdLeader;
class KeyspaceKeeper;
class PdClient;
class Store;

/// The placement driver's door: every process of a cluster that has one, has this, and those that do not lead say who
/// does. A fiber per request. Owned by the node; the references outlive it.
class PdService {
 public:
  /// `pd` is asked whom it believes to lead where this process holds no replica.
  PdService(PdLeader& leader, EtcdLeader& etcd, KeyspaceKeeper& keyspaces, Store& store, const PdClient& pd)
      : leader_(leader), etcd_(etcd), keyspaces_(keyspaces), store_(store), pd_(pd) {}

  void RegisterAt(RpcServer& server);
  /// Those of ClusterMethod and AccessMethod, which cluster version 1 does not require.
  void RegisterClusterMethods(RpcServer& server);

 private:
  void RegisterAdministration(RpcServer& server);
  RpcReply Refused(Status status) const;

  PdLeader& leader_;
  EtcdLeader& etcd_;
  KeyspaceKeeper& keyspaces_;
  Store& store_;
  const PdClient& pd_;
};

}  // namespace orrery
