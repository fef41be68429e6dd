#pragma once

#include "api/protocol/grpc/grpc_methods.h"
#include "runtime/base/ids.h"
#include "server/tikv/serve_in_order.h"

namespace orrery {

class AccessControl;
class PdClient;
class RpcClient;
struct Runtime;

/// Serves tikvpb.Tikv/BatchCoprocessor: one request over the ranges of many regions. Clients do not repeat any part of
/// it, so the store reads each range wherever it is led now, and resolves the locks in its way. Owned by the node; its
/// dependencies must outlive it.
class BatchCoprocessor {
 public:
  struct Parts {
    Runtime& runtime;
    StoreId store;
    RpcClient& rpc;
    PdClient* pd;           ///< Null: there is no placement driver, and every call is refused.
    AccessControl* access;  ///< Null: access control is off.
  };
  explicit BatchCoprocessor(const Parts& parts);

  /// It outlives the calls of `methods`. Does not suspend.
  void AddMethods(GrpcMethods& methods);

 private:
  class Handler;

  Parts parts_;
  CallFibers calls_;
};

}  // namespace orrery
