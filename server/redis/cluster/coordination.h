#pragma once

#include "server/redis/cluster/push_log.h"

namespace orrery {

class RpcClient;

/// The services that a store provides for the Redis clients of other stores, apart from published messages (relay.h).
/// Every store has one, even if it serves no Redis clients itself. A store that does not know RedisMethod::kPushes
/// therefore runs an earlier release.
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
