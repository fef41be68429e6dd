#include "server/redis/cluster/relay.h"

#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/network.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/forward_message.h"
#include "server/redis/cluster/roster.h"

namespace orrery {
namespace {

/// Who publishes waits for a store that says nothing, but not for long.
constexpr Duration kPatience = milliseconds(500);
/// How much longer a message is repeated to its publisher's store. By then that has given up on the command.
constexpr Duration kOriginPatience = kRedisForwardSilenceMax + kRedisForwardPoll;
constexpr size_t kRelayDeliveriesMax = 10'000;
/// Every restart of a store adds a sender.
constexpr size_t kSendersMax = 4096;

/// The reply to a delivery, which says how many listeners got the message.
Bytes EncodeReceivers(uint64_t count) {
  Bytes bytes;
  Encoder(bytes).Varint(count);
  return bytes;
}

}  // namespace

RedisRelay::RedisRelay(Runtime& runtime, NodeId self, RpcClient& rpc, RpcServer& server, RedisChannels& channels,
                       RedisRoster* roster, std::function<bool(NodeId)> is_slow)
    : runtime_(runtime),
      roster_(roster),
      is_slow_(std::move(is_slow)),
      self_(self),
      rpc_(rpc),
      channels_(channels),
      sender_(runtime.random.Split("redis relay").NextU64()) {
  const auto receive = [this](const RpcContext& context, const Bytes& request, Responder responder) {
    const bool is_query = !request.empty() && static_cast<RedisQuery>(request.front()) >= RedisQuery::kStatus;
    if (is_query && roster_ != nullptr) return roster_->Receive(context.from.node, request, std::move(responder));
    Receive(request, std::move(responder));
  };
  server.RegisterDeferred(RedisMethod::kTell, MethodName(RedisMethod::kTell), receive);
  channels.elsewhere = std::bind_front(&RedisRelay::TellOthers, this);
}

void RedisRelay::Receive(ByteView request, Responder responder) {
  Result<RedisRelayMessage> relayed = RedisRelayMessage::Decode(request);
  if (!relayed.ok()) return responder.Complete(relayed.status());
  // Legal: any message may find too many before it.
  if (deliveries_.size() >= kRelayDeliveriesMax || runtime_.probes.Buggify("redis.relay.busy", 0.1)) {
    return responder.Complete(Status(StatusCode::kBusy, "too many messages are being delivered"));
  }
  const auto known = accepted_.find(relayed->sender);
  const uint64_t newest = known == accepted_.end() ? 0 : known->second;
  if (relayed->after > newest) {
    ORRERY_PROBE(runtime_.probes, "redis.message_held_back");
    return responder.Complete(Status(StatusCode::kBusy, "an earlier message is missing"));
  }
  const bool is_repeat = relayed->sequence != 0 && relayed->sequence <= newest;
  if (is_repeat && relayed->format != RedisRelayFormat::kChained) {
    ORRERY_PROBE(runtime_.probes, "redis.stale_message_dropped");
    return responder.Complete(EncodeReceivers(0));
  }
  if (relayed->sequence > newest) Accept(relayed->sender, relayed->sequence);
  deliveries_.push_back(
      {.message = std::move(relayed->message), .responder = std::move(responder), .is_repeat = is_repeat});
  if (!deliverer_.running()) deliverer_ = runtime_.domain.Spawn("redis: deliver", [this] { DeliverAll(); });
}

void RedisRelay::Accept(uint64_t sender, uint64_t sequence) {
  if (accepted_.insert_or_assign(sender, sequence).second) senders_.push_back(sender);
  if (senders_.size() > kSendersMax) {
    accepted_.erase(senders_.front());
    senders_.pop_front();
  }
}

void RedisRelay::DeliverAll() {
  while (!deliveries_.empty()) {
    Delivery delivery = std::move(deliveries_.front());
    deliveries_.pop_front();
    const RedisMessage& message = *delivery.message;
    if (channels_.IsOvertaken(message)) ORRERY_PROBE(runtime_.probes, "redis.message_overtaken");
    const uint64_t receivers = delivery.is_repeat ? channels_.CountReceivers(message) : channels_.Tell(message);
    delivery.responder.Complete(EncodeReceivers(receivers));
  }
}

RedisChannels::Receipt RedisRelay::TellOthers(const RedisMessage& message, StoreId origin) {
  // Nothing suspends until all requests are sent, so they leave in the order of their numbers.
  const RedisRelayMessage relayed{
      .sender = sender_, .sequence = ++sent_, .message = std::make_shared<RedisMessage>(message)};
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kPatience);
  const auto awaited = std::make_shared<std::vector<Awaited>>();
  for (const auto& [node, address] : runtime_.addresses.all()) {
    if (node == self_ || IsClientNode(node)) continue;
    RedisRelayLink& link = links_.try_emplace(node, runtime_, rpc_, node).first->second;
    if (origin.valid() && node == NodeIdOf(origin)) {
      const Deadline end = Deadline::After(deadline.at(), kOriginPatience);
      awaited->push_back({node, end, link.Send(relayed, deadline, end, RedisRelayLink::Retry::kAlways)});
    } else if ((roster_ != nullptr && roster_->IsSilent(node)) || (is_slow_ && is_slow_(node))) {
      link.SendOnce(relayed, deadline);  // A silent store may only be slow.
    } else {
      awaited->push_back({node, deadline, link.Send(relayed, deadline, deadline, RedisRelayLink::Retry::kIfBusy)});
    }
  }
  return [this, awaited] { return CountReceivers(*awaited); };
}

uint64_t RedisRelay::CountReceivers(std::vector<Awaited>& awaited) {
  uint64_t count = 0;
  for (auto& [store, deadline, future] : awaited) {
    const Result<uint64_t> receivers = future.Get(deadline);
    if (roster_ != nullptr) roster_->RecordOutcome(store, receivers.status(), deadline);
    if (receivers.ok()) {
      count += *receivers;
    } else {
      ORRERY_PROBE(runtime_.probes, "redis.unheard");
    }
  }
  return count;
}

}  // namespace orrery
