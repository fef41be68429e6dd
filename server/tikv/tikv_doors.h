#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/protocol/grpc/grpc_door.h"
#include "server/etcd/etcd_service.h"
#include "server/feed/watch_service.h"
#include "server/tikv/batch_coprocessor.h"
#include "server/tikv/call_forwarder.h"
#include "server/tikv/region_splitter.h"
#include "server/tikv/resolved_timestamp.h"
#include "server/tikv/store_commands.h"
#include "server/tikv/tikv_pd.h"

namespace orrery {

/// All that a process serves to TiKV's clients: its store, and its member of the placement driver once for each version
/// of the API, each at the address that its configuration gives. Owned by the node.
class TikvDoors {
 public:
  /// All of them outlive it.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    Store& store;
    RawService& raw;
    TxnService& transactions;
    PdClient* pd;         ///< Null if there is no placement driver.
    PdLeader* pd_leader;  ///< Null, too, if this process cannot hold it.
    RequestStats& requests;
    RpcClient& rpc;
    RpcServer& server;
    const LinkTable& links;
    AccessControl* access = nullptr;  ///< Null: access control is off.
  };
  explicit TikvDoors(const Parts& parts);

  /// Listens from now on. Errors name the address; kInvalidArgument: a placement driver's, and there is none.
  Status Open();

  /// Sends clients elsewhere and lets the calls under way end, until `deadline`. Suspends.
  void Drain(Deadline deadline);

 private:
  Status OpenDoor(const char* name, GrpcMethods& methods, GrpcDoorOptions options);

  Parts parts_;
  bool stopping_ = false;
  CallForwarder forwarder_;
  RegionSplitter splitter_;
  ClientGc gc_;
  StoreCommands commands_;
  BatchCoprocessor batches_;
  WatchService watches_;
  std::optional<EtcdService> etcd_;            ///< Once an address of the placement driver is open.
  std::optional<ResolvedTimestamp> resolved_;  ///< The same.
  GrpcMethods store_methods_;
  struct PdDoor {
    std::unique_ptr<TikvPd> service;
    GrpcMethods methods;
  };
  std::map<TikvApi, PdDoor> pds_;
  std::vector<std::unique_ptr<GrpcDoor>> doors_;
};

}  // namespace orrery
