#include "redis/cluster/relay.h"

#include "redis/cluster/forward_message.h"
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
/// As kVersion, for a repetition to the publisher's store.
constexpr uint8_t kInsistentVersion = 3;
/// As kVersion, with the number of a message that must be delivered before it. For the publisher's store.
constexpr uint8_t kChainedVersion = 4;
/// Of earlier releases, which refuse kVersion with kCorruption.
constexpr uint8_t kUnnumberedVersion = 1;
/// Added to the version of a message for a shard channel. Earlier releases, which have none, refuse it.
constexpr uint8_t kShardFlag = 64;
/// Who publishes waits for a store that says nothing, but not for long.
constexpr Duration kPatience = milliseconds(500);
constexpr Duration kBusyPause = milliseconds(2);
constexpr size_t kRelayDeliveriesMax = 10'000;
/// Every restart of a store adds a sender.
constexpr size_t kSendersMax = 4096;
constexpr size_t kSkippedRangesMax = 64;

struct Envelope {
  uint64_t sender = 0;
  uint64_t sequence = 0;  ///< From 1; 0 in kUnnumberedVersion.
  uint64_t after = 0;
  bool is_insistent = false;
  RedisMessage message = {};
};

bool IsForShardChannel(ByteView request) {
  return !request.empty() && (request.front() & kShardFlag) != 0;
}

void SetEnvelopeVersion(Bytes& request, uint8_t version) {
  request.front() = static_cast<char>(version | (request.front() & kShardFlag));
}

Bytes EncodeNumbered(uint64_t sender, uint64_t sequence, const RedisMessage& message) {
  const uint8_t version = message.topic == RedisTopic::kShardChannel ? kVersion | kShardFlag : kVersion;
  Bytes bytes;
  Encoder(bytes).Fixed8(version).Fixed64(sender).Varint(sequence);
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
  const auto version = static_cast<uint8_t>(decoder.Fixed8() & ~kShardFlag);
  if (IsForShardChannel(bytes)) envelope.message.topic = RedisTopic::kShardChannel;
  envelope.is_insistent = version == kInsistentVersion;
  if (version == kVersion || version == kChainedVersion || envelope.is_insistent) {
    envelope.sender = decoder.Fixed64();
    envelope.sequence = decoder.Varint();
  } else if (version != kUnnumberedVersion) {
    return Status(StatusCode::kCorruption, "Redis pub/sub message: unknown version");
  }
  envelope.message.channel = decoder.LengthPrefixed();
  envelope.message.text = decoder.LengthPrefixed();
  if (version == kChainedVersion) envelope.after = decoder.Varint();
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
  channels.elsewhere = std::bind_front(&RedisRelay::TellOthers, this);
}

void RedisRelay::Receive(ByteView request, Responder responder) {
  Result<Envelope> envelope = Decode(request);
  if (!envelope.ok()) return responder.Complete(envelope.status());
  if (deliveries_.size() >= kRelayDeliveriesMax) {
    return responder.Complete(Status(StatusCode::kBusy, "too many messages are being delivered"));
  }
  if (envelope->after != 0 && !HasAccepted(envelope->sender, envelope->after)) {
    ORRERY_PROBE(runtime_.probes, "redis.message_held_back");
    return responder.Complete(Status(StatusCode::kBusy, "an earlier message of its transaction is missing"));
  }
  const bool is_new = envelope->sequence == 0 || Accept(envelope->sender, envelope->sequence, envelope->is_insistent);
  if (!is_new && !envelope->is_insistent) {
    ORRERY_PROBE(runtime_.probes, "redis.stale_message_dropped");
    return responder.Complete(EncodeReceivers(0));
  }
  deliveries_.push_back(
      {.message = std::move(envelope->message), .responder = std::move(responder), .is_repeat = !is_new});
  if (!deliverer_.running()) deliverer_ = runtime_.domain.Spawn("redis: deliver", [this] { DeliverAll(); });
}

bool RedisRelay::HasAccepted(uint64_t sender, uint64_t sequence) const {
  const auto accepted = accepted_.find(sender);
  if (accepted == accepted_.end() || sequence > accepted->second.newest) return false;
  const auto gap = accepted->second.skipped.upper_bound(sequence);
  return gap == accepted->second.skipped.begin() || std::prev(gap)->second < sequence;
}

bool RedisRelay::Accept(uint64_t sender, uint64_t sequence, bool may_be_late) {
  const auto [accepted, first] = accepted_.try_emplace(sender);
  auto& [newest, skipped] = accepted->second;
  if (sequence <= newest) {
    if (!may_be_late || HasAccepted(sender, sequence)) return false;
    const auto gap = std::prev(skipped.upper_bound(sequence));
    const auto [begin, last] = *gap;
    skipped.erase(gap);
    if (begin < sequence) skipped.emplace(begin, sequence - 1);
    if (sequence < last) skipped.emplace(sequence + 1, last);
    return true;
  }
  if (sequence > newest + 1) skipped.emplace(newest + 1, sequence - 1);
  while (skipped.size() > kSkippedRangesMax) skipped.erase(skipped.begin());
  newest = sequence;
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
    const RedisMessage& message = delivery.message;
    const uint64_t receivers = delivery.is_repeat ? channels_.CountReceivers(message) : channels_.Tell(message);
    delivery.responder.Complete(EncodeReceivers(receivers));
  }
}

struct RedisRelay::Sent {
  Bytes request;
  Deadline deadline;
  NodeId origin;
  std::vector<std::pair<Endpoint, RpcCall>> calls = {};
};

RedisChannels::Receipt RedisRelay::TellOthers(const RedisMessage& message, RedisChannels::Origin* origin) {
  // Nothing suspends until all requests are sent, so they leave in the order of their numbers.
  const auto sent = std::make_shared<Sent>(Sent{.request = EncodeNumbered(sender_, ++sent_, message),
                                                .deadline = Deadline::After(runtime_.clock.Now(), kPatience),
                                                .origin = origin != nullptr ? NodeIdOf(origin->store) : NodeId()});
  auto& [request, deadline, origin_node, calls] = *sent;
  // A lost message is repeated to the publisher's store, so the next ones must not overtake it there.
  Bytes chained;
  if (const uint64_t after = origin == nullptr ? 0 : std::exchange(origin->last, sent_); after != 0) {
    chained = request;
    SetEnvelopeVersion(chained, kChainedVersion);
    Encoder(chained).Varint(after);
  }
  for (const auto& [node, address] : runtime_.addresses.all()) {
    if (node == self_ || IsClientNode(node)) continue;
    CountWork(WorkOfBytes(request.size()));
    const Endpoint store{.node = node};
    RpcCall call = rpc_.CallAsync(store, RedisMethod::kTell,
                                  node == origin_node && !chained.empty() ? chained : request, deadline);
    // A silent store still gets the message, in case it is only slow.
    const bool is_silent = roster_ != nullptr && roster_->IsSilent(node);
    if (node == origin_node || (!is_silent && !(is_slow_ && is_slow_(node))))
      calls.emplace_back(store, std::move(call));
  }
  return [this, sent] { return CountReceivers(*sent); };
}

/// By the time it gives up, so has the store that forwarded the command.
RpcReply RedisRelay::Insist(const Sent& sent) {
  Bytes request = sent.request;
  SetEnvelopeVersion(request, kInsistentVersion);
  const Deadline end = Deadline::After(sent.deadline.at(), kRedisForwardSilenceMax + kRedisForwardPoll);
  for (Duration pause = kBusyPause;; pause = std::min(2 * pause, kPatience / 5)) {
    ORRERY_PROBE(runtime_.probes, "redis.message_repeated");
    RpcReply reply = rpc_.CallForReply(Endpoint{sent.origin}, RedisMethod::kTell, request, end);
    if (reply.ok() || end.PassedAt(runtime_.clock.Now())) return reply;
    runtime_.scheduler.SleepFor(pause);
  }
}

uint64_t RedisRelay::CountReceivers(Sent& sent) {
  auto& [request, deadline, origin, calls] = sent;
  uint64_t heard = 0;
  for (auto& [store, call] : calls) {
    RpcReply reply = call.Get();
    if (roster_ != nullptr) roster_->RecordOutcome(store.node, reply.status, deadline);
    if (store.node == origin && !reply.ok()) reply = Insist(sent);
    // A busy store has not delivered it. A repeat that a later message has overtaken is dropped there.
    for (Duration pause = kBusyPause; reply.status.code() == StatusCode::kBusy; pause *= 2) {
      if (deadline.PassedAt(runtime_.clock.Now() + pause)) break;
      ORRERY_PROBE(runtime_.probes, "redis.message_repeated");
      runtime_.scheduler.SleepFor(pause);
      reply = rpc_.CallForReply(store, RedisMethod::kTell, request, deadline);
    }
    if (reply.status.code() == StatusCode::kCorruption && !IsForShardChannel(request)) {
      // With a deadline of its own: waiting for an unreachable store may have used up the first.
      const Deadline again = Deadline::After(runtime_.clock.Now(), kPatience);
      reply = rpc_.CallForReply(store, RedisMethod::kTell, EncodeUnnumbered(Decode(request)->message), again);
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
