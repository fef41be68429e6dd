#pragma once

#include <map>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"
#include "server/redis/cluster/push_log.h"

namespace orrery {

class RedisWaits;
class RpcClient;
struct Runtime;

/// Wakes this store's blocked clients when elements are pushed at other stores. It follows those stores' push logs
/// (push_log.h) while any client is blocked. If pushes may have been missed, as at a store of an earlier release, it
/// wakes the first client of every key to poll, at most ten times a second.
class RedisPushFollower {
 public:
  /// `self`: this store. The references outlive it.
  RedisPushFollower(Runtime& runtime, NodeId self, RpcClient& rpc, RedisWaits& waits)
      : runtime_(runtime), self_(self), rpc_(rpc), waits_(waits) {}

  /// Called whenever a client begins to wait: follows each store that is not followed yet. Does not suspend.
  void Start();

 private:
  struct Source {
    RedisPushes seen;  ///< Without keys.
    Task task;
  };

  void Follow(NodeId store, RedisPushes& seen);
  void WakeAll();

  Runtime& runtime_;
  const NodeId self_;
  RpcClient& rpc_;
  RedisWaits& waits_;
  Instant next_wake_all_ = Instant::Min();
  std::map<NodeId, Source> sources_;
};

}  // namespace orrery
