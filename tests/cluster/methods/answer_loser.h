#pragma once

#include <optional>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/status_wire.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery {

/// The network of a process that makes one call at a time. It can lose the answer to a call's first attempt, and refuse
/// the later attempts in the name of the other side. Nothing suspends.
class AnswerLoser final : public Network, private Receiver {
 public:
  /// `inner` outlives it.
  explicit AnswerLoser(Network& inner) : inner_(inner) {}

  /// Loses the answer to the next request. All later requests get `refusal` without being delivered, if there is one.
  void Arm(std::optional<RpcReply> refusal) {
    refusal_ = std::move(refusal);
    is_armed_ = true;
    lost_.reset();
    requests_ = 0;
  }
  /// The answer that was lost, once it has arrived.
  const std::optional<RpcReply>& lost() const { return lost_; }
  /// Tells the process that the connection of the lost answer has ended. Requires: lost().
  void Disconnect() { receiver_->OnDisconnect(loser_); }
  /// The number of requests that the process has sent since Arm.
  size_t requests() const { return requests_; }

  void Send(Endpoint to, Channel channel, Bytes message) override {
    const Result<RpcRequestFrame> request = DecodeRpcRequest(message);
    if (!request.ok() || ++requests_ == 1 || !refusal_) return inner_.Send(to, channel, std::move(message));
    const auto code = static_cast<uint8_t>(refusal_->status.code());
    receiver_->OnMessage(to,
                         EncodeRpcResponse({request->id, code, MessageForWire(refusal_->status), refusal_->payload}));
  }
  void Listen(Channel channel, Receiver* receiver) override {
    ORRERY_ASSERT(channel == Channel::kRpc);
    receiver_ = receiver;
    inner_.Listen(channel, receiver == nullptr ? nullptr : this);
  }
  Endpoint self() const override { return inner_.self(); }
  size_t QueuedBytes(Endpoint to) const override { return inner_.QueuedBytes(to); }

 private:
  void OnMessage(Endpoint from, Bytes message) override {
    const Result<RpcResponseFrame> answer = DecodeRpcResponse(message);
    if (!answer.ok() || !std::exchange(is_armed_, false)) return receiver_->OnMessage(from, std::move(message));
    lost_.emplace(StatusOf(*answer), Bytes(answer->payload));
    loser_ = from;
  }
  void OnDisconnect(Endpoint peer) override { receiver_->OnDisconnect(peer); }
  void OnConnectFailed(Endpoint peer) override { receiver_->OnConnectFailed(peer); }

  Network& inner_;
  Receiver* receiver_ = nullptr;
  std::optional<RpcReply> refusal_;
  bool is_armed_ = false;
  std::optional<RpcReply> lost_;
  Endpoint loser_;
  size_t requests_ = 0;
};

}  // namespace orrery
