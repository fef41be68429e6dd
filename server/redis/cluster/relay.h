#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "api/methods.h"
#include "runtime/base/ids.h"
#include "runtime/fiber/task.h"
#include "runtime/rpc/rpc_server.h"
#include "server/redis/cluster/relay_link.h"
#include "server/redis/data/channels.h"

namespace orrery {

class RedisRoster;
struct Runtime;

/// Carries what clients of Redis publish from store to store. Owned by the node; what it is given outlives it.
///
/// The network may duplicate and reorder requests when a connection breaks. Each process therefore numbers its
/// messages, and a receiver drops one that is not newer than all it has accepted from that process. A message is
/// repeated to a store that was busy, and to the store of a forwarded command's client whatever the failure.
class RedisRelay {
 public:
  /// From now on `channels` reach the clients of all stores. `self`: this one. `roster` gets the queries among the
  /// requests and says which stores are silent; it may be null. A publisher waits neither for those nor for those of
  /// which `is_slow` holds, which may be empty and must not suspend.
  RedisRelay(Runtime& runtime, NodeId self, RpcClient& rpc, RpcServer& server, RedisChannels& channels,
             RedisRoster* roster = nullptr, std::function<bool(NodeId)> is_slow = nullptr);

 private:
  struct Delivery {
    std::shared_ptr<const RedisMessage> message;
    Responder responder;
    bool is_repeat = false;  ///< It was delivered before, and is only counted.
  };
  struct Awaited {
    NodeId store;
    Deadline deadline;
    Future<uint64_t> receivers;
  };

  /// Asks all other stores at once. One that is not there, or serves no clients of Redis, has nobody who listens.
  RedisChannels::Receipt TellOthers(const RedisMessage& message, StoreId origin);
  /// Suspends.
  uint64_t CountReceivers(std::vector<Awaited>& awaited);
  /// Neither suspends.
  void Receive(ByteView request, Responder responder);
  void Accept(uint64_t sender, uint64_t sequence);
  /// Delivering to many listeners yields, so one fiber does it for all messages, in the order of arrival.
  void DeliverAll();

  Runtime& runtime_;
  RedisRoster* roster_;
  std::function<bool(NodeId)> is_slow_;
  NodeId self_;
  RpcClient& rpc_;
  RedisChannels& channels_;
  uint64_t sender_;  ///< Drawn at each start of the process.
  uint64_t sent_ = 0;
  std::map<NodeId, RedisRelayLink> links_;
  std::map<uint64_t, uint64_t> accepted_;  ///< The newest sequence of each sender.
  std::deque<uint64_t> senders_;           ///< The keys of `accepted_`, oldest first.
  std::deque<Delivery> deliveries_;
  Task deliverer_;
};

}  // namespace orrery
