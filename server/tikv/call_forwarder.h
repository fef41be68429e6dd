#pragma once

#include <map>
#include <string>

#include "api/protocol/grpc/grpc_methods.h"
#include "runtime/rpc/rpc_types.h"
#include "server/store_config.h"

namespace orrery {

class LinkTable;
class RpcClient;
class RpcServer;
class Store;
struct Runtime;

/// Serves TiKV clients that cannot reach a leader, and so ask another store to forward their calls. Each request goes
/// to the leader as ClusterMethod::kForward, with the client's identity, and is served there as if the client had sent
/// it. The named host only selects among this cluster's stores: it is never dialled. Owned by the node.
class CallForwarder {
 public:
  /// The dependencies, which must outlive the forwarder.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    Store& store;
    const LinkTable& links;
    RpcClient& rpc;
    RpcServer& server;
  };

  /// Answers ClusterMethod::kForward from now on.
  explicit CallForwarder(const Parts& parts);

  /// Makes the present `methods` of the listener `name` (a key of StoreConfig::doors) forward on request, and serves
  /// forwarded calls with them. `methods` must stay for as long as requests are served. Does not suspend.
  void Add(const std::string& name, GrpcMethods& methods);

 private:
  class Handler;

  /// Invalid if there is none.
  StoreId TargetOf(const std::string& listener, std::string_view host) const;
  RpcReply Serve(const RpcContext& context, ByteView request) const;

  const Parts parts_;
  std::map<std::string, const GrpcMethods*> listeners_;
};

}  // namespace orrery
