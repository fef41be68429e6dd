#pragma once

#include <cstdint>
#include <map>

#include "runtime/base/time.h"
#include "runtime/network.h"

namespace orrery::faults {

/// Intercepts the network of a client process, and records what stores have answered about its transactions. It passes
/// all messages on unchanged.
class AnswerTap final : public Network, private Receiver {
 public:
  /// `inner` outlives the tap.
  explicit AnswerTap(Network& inner) : inner_(inner) {}

  /// The longest TTL that a store has acknowledged to a heartbeat of the transaction; zero if there is none.
  Duration RenewedTtl(uint64_t start_timestamp) const;
  /// How often a store has answered that it no longer remembers a transaction.
  uint64_t forgotten_answers() const { return forgotten_answers_; }

  Endpoint self() const override { return inner_.self(); }
  void Send(Endpoint to, Channel channel, Bytes message) override;
  void Listen(Channel channel, Receiver* receiver) override;
  size_t QueuedBytes(Endpoint to) const override { return inner_.QueuedBytes(to); }
  size_t TotalQueuedBytes() const override { return inner_.TotalQueuedBytes(); }
  const PeerIdentity* IdentityOf(Endpoint peer) const override { return inner_.IdentityOf(peer); }

 private:
  struct Request {
    uint16_t method = 0;
    uint64_t renews = 0;  ///< The start timestamp of the transaction, if the request is a heartbeat.
  };

  void OnMessage(Endpoint from, Bytes message) override;
  void OnDisconnect(Endpoint peer) override { receiver_->OnDisconnect(peer); }
  void OnConnectFailed(Endpoint peer) override { receiver_->OnConnectFailed(peer); }
  void NoteAnswer(const Request& request, ByteView payload);

  Network& inner_;
  Receiver* receiver_ = nullptr;
  uint64_t forgotten_answers_ = 0;
  std::map<uint64_t, Request> unanswered_;  ///< The transactional requests, by sequence number.
  std::map<uint64_t, Duration> renewed_;
};

}  // namespace orrery::faults
