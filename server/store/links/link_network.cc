#include "server/store/links/link_network.h"

#include <algorithm>
#include <utility>

#include "api/cluster_api.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/log.h"

namespace orrery {
namespace {

enum class LinkFrame : uint8_t { kHeartbeat = 0xF0, kEcho = 0xF1, kRelayed = 0xF2 };

constexpr size_t kEchoBytes = 1 + sizeof(uint64_t);
/// Bounds the heartbeats that one store sends in a large cluster.
constexpr Duration kPeriodPerStore = milliseconds(20);
/// Above this a relay drops what it is given for a store, so that its own connection there does not overflow.
constexpr size_t kRelayQueueBytesMax = size_t{32} << 20;

bool IsFrame(ByteView message, LinkFrame kind) {
  return !message.empty() && static_cast<uint8_t>(message.front()) == static_cast<uint8_t>(kind);
}

/// Invalid for a client.
StoreId StoreAt(Endpoint endpoint) {
  return IsClientNode(endpoint.node) || endpoint.shard != 0 ? StoreId() : StoreId(endpoint.node.value());
}

}  // namespace

LinkNetwork::LinkNetwork(Runtime& below)
    : below_(below.network),
      runtime_{below.scheduler, below.domain, below.clock,     below.random, *this,     below.streams, below.disk,
               below.offload,   below.rocks,  below.addresses, below.probes, below.log, below.process},
      table_(StoreAt(below_.self())),
      timer_(below.scheduler, [this] { Tick(); }) {
  below_.Listen(Channel::kRpc, &rpc_);
  below_.Listen(Channel::kRaft, &raft_);
  below_.Listen(Channel::kSnapshot, this);
}

LinkNetwork::~LinkNetwork() {
  for (const Channel channel : {Channel::kRpc, Channel::kRaft, Channel::kSnapshot}) below_.Listen(channel, nullptr);
}

void LinkNetwork::Start(DescribeSelf describe) {
  ORRERY_ASSERT(describe != nullptr && describe_ == nullptr);
  describe_ = std::move(describe);
  Tick();
}

void LinkNetwork::Listen(Channel channel, Receiver* receiver) {
  receivers_.at(static_cast<size_t>(channel)) = receiver;
}

Endpoint LinkNetwork::NextHop(Endpoint to) const {
  const StoreId store = StoreAt(to);
  return store.valid() ? Endpoint{NodeIdOf(table_.NextHop(store))} : to;
}

void LinkNetwork::Send(Endpoint to, Channel channel, Bytes message) {
  if (StoreAt(to).valid()) used_.insert(to.node);
  const Endpoint hop = NextHop(to);
  if (hop == to) return below_.Send(to, channel, std::move(message));
  Bytes frame;
  Encoder encoder(frame);
  encoder.Fixed8(static_cast<uint8_t>(LinkFrame::kRelayed)).Varint(self().node.value()).Varint(to.node.value());
  encoder.Fixed8(static_cast<uint8_t>(channel)).Raw(message);
  if (frame.size() <= kMessageBytesMax) below_.Send(hop, Channel::kSnapshot, std::move(frame));
}

const PeerIdentity* LinkNetwork::IdentityOf(Endpoint peer) const {
  if (!relayed_sender_ || relayed_sender_->endpoint != peer) return below_.IdentityOf(peer);
  const std::optional<PeerIdentity>& identity = relayed_sender_->identity;
  return identity ? &*identity : nullptr;
}

void LinkNetwork::Tick() {
  const Instant now = runtime_.clock.Now();
  for (const auto& [node, address] : runtime_.addresses.all()) {
    if (!IsClientNode(node)) table_.Add(StoreId(node.value()));
  }
  const Duration period = std::max<Duration>(kPeriod, kPeriodPerStore * static_cast<int64_t>(table_.size()));
  // A fixed period would keep in step with a CPU quota, and never meet its pauses.
  const uint64_t draw = HashCombine(self().node.value(), static_cast<uint64_t>((now - Instant()).count()));
  const Duration jitter = period * (static_cast<int64_t>(draw % 301) - 150) / 1000;
  // So the round trip includes the delay of this event loop too.
  const Instant stamp = std::min(now, std::exchange(due_, now + period + jitter));
  timer_.Arm(due_);
  table_.OnLoopDelay(now - stamp);
  for (const StoreId store : table_.Tick(period)) OnRouteChanged(store);
  clusterpb::LinkHeartbeat heartbeat;
  heartbeat.set_boot(runtime_.random.Split("links").key());
  table_.Describe(*heartbeat.mutable_links());
  describe_(heartbeat);
  Bytes frame;
  Encoder(frame)
      .Fixed8(static_cast<uint8_t>(LinkFrame::kHeartbeat))
      .Fixed64(static_cast<uint64_t>((stamp - Instant()).count()))
      .Raw(heartbeat.SerializeAsString());
  for (const StoreId store : table_.Recipients()) {
    const Endpoint to{NodeIdOf(store)};
    below_.Send(to, Channel::kSnapshot, frame);
    if (NextHop(to) != to) Send(to, Channel::kSnapshot, frame);
  }
}

void LinkNetwork::OnRouteChanged(StoreId store) {
  const StoreId hop = table_.NextHop(store);
  if (hop == store) {
    ORRERY_PROBE(runtime_.probes, "server.relay.ended");
    ORRERY_LOG(runtime_.log, LogLevel::kInfo, "net", "messages to store {} are no longer relayed", store.value());
  } else {
    ORRERY_PROBE(runtime_.probes, "server.relay.chosen");
    ORRERY_LOG(runtime_.log, LogLevel::kWarn, "net",
               "the link to store {} is broken or slow: relaying through store {}", store.value(), hop.value());
  }
  TellAll(Endpoint{NodeIdOf(store)}, &Receiver::OnDisconnect);
}

void LinkNetwork::Port::OnMessage(Endpoint from, Bytes message) {
  owner_.table_.OnDirectMessage(StoreAt(from));
  owner_.Deliver(from, channel_, std::move(message));
}

void LinkNetwork::OnMessage(Endpoint from, Bytes message) {
  const StoreId store = StoreAt(from);
  table_.OnDirectMessage(store);
  if (!store.valid() || describe_ == nullptr) return Deliver(from, Channel::kSnapshot, std::move(message));
  if (IsFrame(message, LinkFrame::kHeartbeat)) return OnHeartbeat(store, message, true);
  if (IsFrame(message, LinkFrame::kEcho)) return OnEcho(store, message);
  if (IsFrame(message, LinkFrame::kRelayed)) return OnRelayed(store, std::move(message));
  Deliver(from, Channel::kSnapshot, std::move(message));
}

void LinkNetwork::OnHeartbeat(StoreId from, ByteView frame, bool is_direct) {
  if (frame.size() < kEchoBytes) return;
  Result<clusterpb::LinkHeartbeat> heartbeat = ParseClusterMessage<clusterpb::LinkHeartbeat>(frame.substr(kEchoBytes));
  if (!heartbeat.ok()) return;
  table_.OnHeartbeat(from, *std::move(heartbeat));
  if (!is_direct) return;
  Bytes echo(frame.substr(0, kEchoBytes));
  echo.front() = static_cast<char>(LinkFrame::kEcho);
  below_.Send(Endpoint{NodeIdOf(from)}, Channel::kSnapshot, std::move(echo));
}

void LinkNetwork::OnEcho(StoreId from, ByteView frame) {
  constexpr auto kRoundTripMax = static_cast<uint64_t>(Duration(minutes(10)).count());
  if (frame.size() != kEchoBytes) return;
  const auto now = static_cast<uint64_t>((runtime_.clock.Now() - Instant()).count());
  const uint64_t took = now - Decoder(frame.substr(1)).Fixed64();
  if (took <= kRoundTripMax) table_.OnRoundTrip(from, Duration(static_cast<int64_t>(took)));
}

/// A message is relayed once: only its sender may hand it to a relay.
void LinkNetwork::OnRelayed(StoreId hop, Bytes frame) {
  Decoder decoder(ByteView(frame).substr(1));
  const Endpoint from{NodeId(decoder.Varint())};
  const Endpoint to{NodeId(decoder.Varint())};
  const uint8_t channel = decoder.Fixed8();
  const size_t size = decoder.Rest().size();
  if (!decoder.ok() || !StoreAt(from).valid() || !StoreAt(to).valid() || from == self() ||
      channel >= receivers_.size()) {
    return;
  }
  if (to != self()) {
    if (StoreAt(from) != hop || below_.QueuedBytes(to) > kRelayQueueBytesMax) return;
    ORRERY_PROBE(runtime_.probes, "server.relay.forwarded");
    return below_.Send(to, Channel::kSnapshot, std::move(frame));
  }
  frame.erase(0, frame.size() - size);
  if (Channel{channel} == Channel::kSnapshot && IsFrame(frame, LinkFrame::kHeartbeat)) {
    return OnHeartbeat(StoreAt(from), frame, false);
  }
  const PeerIdentity* relay = below_.IdentityOf(Endpoint{NodeIdOf(hop)});
  relayed_sender_ = RelayedSender{.endpoint = from, .identity = std::nullopt};
  if (relay != nullptr) relayed_sender_->identity = relay->is_user() ? *relay : PeerIdentity{StoreAt(from), ""};
  Deliver(from, Channel{channel}, std::move(frame));
  relayed_sender_.reset();
}

void LinkNetwork::Deliver(Endpoint from, Channel channel, Bytes message) {
  if (Receiver* receiver = receivers_.at(static_cast<size_t>(channel))) receiver->OnMessage(from, std::move(message));
}

void LinkNetwork::OnConnectFailed(Endpoint peer) {
  const bool only_heartbeats = StoreAt(peer).valid() && !used_.contains(peer.node);
  OnEnd(peer, only_heartbeats ? nullptr : &Receiver::OnConnectFailed);
}

/// `tell` may be null. While a store is reached through a relay, only that connection counts.
void LinkNetwork::OnEnd(Endpoint peer, void (Receiver::*tell)(Endpoint)) {
  if (tell != nullptr && NextHop(peer) == peer) TellAll(peer, tell);
  if (!StoreAt(peer).valid()) return;
  for (const StoreId store : table_.RelayedThrough(StoreAt(peer))) {
    TellAll(Endpoint{NodeIdOf(store)}, &Receiver::OnDisconnect);
  }
}

void LinkNetwork::TellAll(Endpoint peer, void (Receiver::*tell)(Endpoint)) {
  used_.erase(peer.node);
  for (auto each = receivers_.begin(); each != receivers_.end(); ++each) {
    if (*each != nullptr && std::find(receivers_.begin(), each, *each) == each) ((*each)->*tell)(peer);
  }
}

}  // namespace orrery
