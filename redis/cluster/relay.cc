#include "redis/cluster/relay.h"

#include "redis/cluster/roster.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr uint8_t kVersion = 2;
/// Of earlier releases, which refuse kVersion with kCorruption.
constexpr uint8_t kUnnumberedVersion = 1;
/// Who publishes waits for a store that says nothing, but not for long.
constexpr Duration kPatience = milliseconds(500);
constexpr Duration kBusyPause = milliseconds(2);
constexpr size_t kRelayDeliveriesMax = 10'000;
/// Every restart of a store adds a sender.
constexpr size_t kSendersMax = 4096;

struct Envelope {
  uint64_t sender = 0;
  uint64_t sequence = 0;  ///< From 1; 0 in kUnnumberedVersion.
  RedisMessage message = {};
};

Bytes EncodeNumbered(uint64_t sender, uint64_t sequence, const RedisMessage& message) {
  Bytes bytes;
  Encoder(bytes).Fixed8(kVersion).Fixed64(sender).Varint(sequence);
  Encoder(bytes).LengthPrefixed(message.channel).LengthPrefixed(message.text);
  return bytes;
}

Bytes EncodeUnnumbered(const RedisMessage& message) {
  Bytes bytes;
  Encoder(bytes).Fixed8(kUnnumberedVersion).LengthPrefixed(message.channel).LengthPrefixed(message.text);
  return bytes;
}

Result<Envelope> Decode(ByteView bytes) {
  Decoder decoder(bytes);
  Envelope envelope;
  const uint8_t version = decoder.Fixed8();
  if (version == kVersion) {
    envelope.sender = decoder.Fixed64();
    envelope.sequence = decoder.Varint();
  } else if (version != kUnnumberedVersion) {
    return Status(StatusCode::kCorruption, "Redis pub/sub message: unknown version");
  }
  envelope.message.channel = decoder.LengthPrefixed();
  envelope.message.text = decoder.LengthPrefixed();
  ORRERY_RETURN_IF_ERROR(decoder.Finish("Redis pub/sub message"));
  return envelope;
}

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
  channels.elsewhere = [this](const RedisMessage& message) { return TellOthers(message); };
}

void RedisRelay::Receive(ByteView request, Responder responder) {
  Result<Envelope> envelope = Decode(request);
  if (!envelope.ok()) return responder.Complete(envelope.status());
  if (envelope->sequence != 0 && !AcceptIfNewer(envelope->sender, envelope->sequence)) {
    ORRERY_PROBE(runtime_.probes, "redis.stale_message_dropped");
    return responder.Complete(EncodeReceivers(0));
  }
  if (deliveries_.size() >= kRelayDeliveriesMax) {
    return responder.Complete(Status(StatusCode::kBusy, "too many messages are being delivered"));
  }
  deliveries_.push_back({.message = std::move(envelope->message), .responder = std::move(responder)});
  if (!deliverer_.running()) deliverer_ = runtime_.domain.Spawn("redis: deliver", [this] { DeliverAll(); });
}

bool RedisRelay::AcceptIfNewer(uint64_t sender, uint64_t sequence) {
  const auto [accepted, first] = accepted_.try_emplace(sender, 0);
  if (sequence <= accepted->second) return false;
  accepted->second = sequence;
  if (first) senders_.push_back(sender);
  if (senders_.size() > kSendersMax) {
    accepted_.erase(senders_.front());
    senders_.pop_front();
  }
  return true;
}

void RedisRelay::DeliverAll() {
  while (!deliveries_.empty()) {
    Delivery delivery = std::move(deliveries_.front());
    deliveries_.pop_front();
    delivery.responder.Complete(EncodeReceivers(channels_.Tell(delivery.message)));
  }
}

uint64_t RedisRelay::TellOthers(const RedisMessage& message) {
  // Nothing suspends until all requests are sent, so they leave in the order of their numbers.
  const Bytes request = EncodeNumbered(sender_, ++sent_, message);
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kPatience);
  std::vector<std::pair<Endpoint, RpcCall>> calls;
  for (const auto& [node, address] : runtime_.addresses.all()) {
    if (node == self_ || IsClientNode(node)) continue;
    CountWork(WorkOfBytes(request.size()));
    const Endpoint store{.node = node};
    RpcCall call = rpc_.CallAsync(store, RedisMethod::kTell, request, deadline);
    // A silent store still gets the message, in case it is only slow.
    const bool is_silent = roster_ != nullptr && roster_->IsSilent(node);
    if (!is_silent && !(is_slow_ && is_slow_(node))) calls.emplace_back(store, std::move(call));
  }
  uint64_t heard = 0;
  for (auto& [store, call] : calls) {
    RpcReply reply = call.Get();
    if (roster_ != nullptr) roster_->RecordOutcome(store.node, reply.status, deadline);
    // A busy store has not delivered it. A repeat that a later message has overtaken is dropped there.
    for (Duration pause = kBusyPause; reply.status.code() == StatusCode::kBusy; pause *= 2) {
      if (deadline.PassedAt(runtime_.clock.Now() + pause)) break;
      ORRERY_PROBE(runtime_.probes, "redis.message_repeated");
      runtime_.scheduler.SleepFor(pause);
      reply = rpc_.CallForReply(store, RedisMethod::kTell, request, deadline);
    }
    if (reply.status.code() == StatusCode::kCorruption) {
      // With a deadline of its own: waiting for an unreachable store may have used up the first.
      const Deadline again = Deadline::After(runtime_.clock.Now(), kPatience);
      reply = rpc_.CallForReply(store, RedisMethod::kTell, EncodeUnnumbered(message), again);
    }
    if (!reply.ok()) {
      ORRERY_PROBE(runtime_.probes, "redis.unheard");
      continue;
    }
    Decoder decoder(reply.payload);
    heard += decoder.Varint();
  }
  return heard;
}

}  // namespace orrery
