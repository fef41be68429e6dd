#pragma once

#include "api/kv_api.h"
#include "runtime/rpc/rpc_server.h"
#include "server/store_config.h"

namespace orrery {

class DiskWatch;
class Store;
class VersionGate;

/// The administration of a store: who it is, founding a cluster, membership, leadership, checks. A fiber per request.
/// Owned by the node; what it is given outlives it.
class AdminService {
 public:
  AdminService(const StoreConfig& config, Store& store, VersionGate& gate, const DiskWatch& disk)
      : config_(config), store_(store), gate_(gate), disk_(disk) {}

  void RegisterAt(RpcServer& server);

 private:
  RpcReply Identify(const RpcContext& context, ByteView request);
  RpcReply Initialise(const RpcContext& context, ByteView request);
  RpcReply Members(const RpcContext& context, ByteView request);
  RpcReply ChangeMembers(const RpcContext& context, ByteView request);
  RpcReply TransferLeader(const RpcContext& context, ByteView request);
  RpcReply Checksum(const RpcContext& context, ByteView request);
  RpcReply Describe(const RpcContext& context, ByteView request);
  RpcReply CompactLog(const RpcContext& context, ByteView request);
  RpcReply Split(const RpcContext& context, ByteView request);

  const StoreConfig& config_;
  Store& store_;
  VersionGate& gate_;
  const DiskWatch& disk_;
};

}  // namespace orrery
