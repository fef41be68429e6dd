#pragma once

#include "server/redis/cluster/push_log.h"

namespace orrery {

class RpcClient;

/// What the stores of a cluster do for each other's Redis clients, besides messages (relay.h). Every store has one,
/// whether or not it serves such clients itself, so a store that does not know RedisMethod::kPushes is of an earlier
/// release.
struct RedisCoordination {
  /// Serves from now on. The references outlive it, and `node_server` handles no request after its end.
  RedisCoordination(Runtime& runtime, NodeId store, RpcClient& client, RpcServer& node_server)
      : self(store), rpc(client), server(node_server), pushes(runtime, node_server) {}

  /// Requests that wait for later ones, for RpcServerOptions::parked_requests. Does not suspend.
  size_t held_requests() const { return forwarded + pushes.held_requests(); }

  const NodeId self;
  RpcClient& rpc;
  RpcServer& server;
  RedisPushLog pushes;
  size_t forwarded = 0;  ///< Transactions that run here for other stores.
};

}  // namespace orrery
