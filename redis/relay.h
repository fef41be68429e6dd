#pragma once

#include <cstdint>

#include "api/methods.h"
#include "redis/channels.h"
#include "runtime/base/ids.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class RpcClient;
class RpcServer;
struct Runtime;

/// Carries what clients of Redis publish from store to store. Owned by the node; what it is given outlives it.
class RedisRelay {
 public:
  /// From now on `channels` reach the clients of all stores. `self`: this one.
  RedisRelay(Runtime& runtime, NodeId self, RpcClient& rpc, RpcServer& server, RedisChannels& channels);

 private:
  /// Asks all other stores at once. One that is not there, or serves no clients of Redis, has nobody who listens.
  uint64_t TellOthers(const RedisMessage& message);

  Runtime& runtime_;
  NodeId self_;
  RpcClient& rpc_;
  uint64_t received_ = 0;
  TaskGroup deliveries_;  ///< Delivering to many listeners yields.
};

}  // namespace orrery
