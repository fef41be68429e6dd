#pragma once

#include <functional>
#include <map>
#include <memory>

#include "api/protocol/resp/redis_visit.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_frame.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery::faults {

/// Hooks that make a healthy cluster look faulty to its clients. Every function may be null, and none may suspend.
struct Sabotage {
  /// Rewrites a request of the native protocol before it is sent.
  std::function<void(RpcMethod& method, Bytes& payload)> request;
  /// Rewrites the reply to a request that the client made with `method`.
  std::function<void(RpcMethod method, RpcReply& reply)> reply;
  /// Rewrites a Redis command before it is sent. A command without words is not sent.
  std::function<void(RedisWords& words)> command;
};

/// Applies a Sabotage to everything that one client process sends and receives through runtime().
class Saboteur final : private Network, private Receiver, private StreamTransport {
 public:
  /// Both arguments outlive the saboteur.
  Saboteur(Runtime& honest, const Sabotage& sabotage);

  Runtime& runtime() { return runtime_; }

 private:
  Endpoint self() const override { return honest_.network.self(); }
  void Send(Endpoint to, Channel channel, Bytes message) override;
  void Listen(Channel channel, Receiver* receiver) override;
  size_t QueuedBytes(Endpoint to) const override { return honest_.network.QueuedBytes(to); }

  void OnMessage(Endpoint from, Bytes message) override;
  void OnDisconnect(Endpoint peer) override { receiver_->OnDisconnect(peer); }
  void OnConnectFailed(Endpoint peer) override { receiver_->OnConnectFailed(peer); }

  Result<std::unique_ptr<StreamListener>> Listen(std::string_view address) override {
    return honest_.streams.Listen(address);
  }
  Result<std::unique_ptr<Stream>> Connect(std::string_view address, Deadline deadline) override;

  Runtime& honest_;
  const Sabotage& sabotage_;
  Runtime runtime_;
  Receiver* receiver_ = nullptr;
  std::map<RpcCallId, RpcMethod> methods_;
};

}  // namespace orrery::faults
