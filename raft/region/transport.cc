#include "raft/region/transport.h"

#include "raft/core/codec.h"
#include "raft/region/options.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// A leader needs more than Raft from the other stores, so only direct links elect one.
bool MayRelay(const raft::Message& message) {
  return !std::holds_alternative<raft::VoteRequest>(message.body) &&
         !std::holds_alternative<raft::VoteResponse>(message.body);
}

}  // namespace

RaftTransport::RaftTransport(Runtime& runtime, const RegionOptions& options, ClusterId cluster, StoreLife self,
                             StoreRoutes& routes, Listener& listener)
    : runtime_(runtime), options_(options), cluster_(cluster), self_(self), routes_(routes), listener_(listener) {
  runtime_.network.Listen(Channel::kRaft, this);
}

RaftTransport::~RaftTransport() {
  runtime_.network.Listen(Channel::kRaft, nullptr);
}

RaftTransport::Outbox& RaftTransport::OutboxFor(const StoreLife& to, bool may_relay) {
  routes_.OnSent(to);
  return OutboxVia(to, may_relay ? routes_.NextHop(to.store) : to.store);
}

RaftTransport::Outbox& RaftTransport::OutboxVia(const StoreLife& to, StoreId hop) {
  const auto key = std::tuple(to.store, to.incarnation, hop);
  const auto found = outboxes_.find(key);
  if (found != outboxes_.end()) return found->second;
  return outboxes_.emplace(key, Outbox{.writer = EnvelopeWriter(cluster_, self_, to), .hop = hop}).first->second;
}

void RaftTransport::Send(const StoreLife& to, RegionId region, const raft::Message& message) {
  Outbox& outbox = OutboxFor(to, MayRelay(message));
  scratch_.clear();
  raft::EncodeMessage(message, scratch_);
  outbox.writer.AddRaft(region, scratch_);
  if (outbox.writer.size_bytes() >= options_.frame_bytes_max) FlushOne(to, outbox);
}

void RaftTransport::Introduce(const StoreLife& to, const Region& region, const raft::Message& message) {
  Outbox& outbox = OutboxFor(to, MayRelay(message));
  scratch_.clear();
  raft::EncodeMessage(message, scratch_);
  outbox.writer.AddIntroduction(region, scratch_);
  if (outbox.writer.size_bytes() >= options_.frame_bytes_max) FlushOne(to, outbox);
}

void RaftTransport::SendRemoved(const StoreLife& to, RegionId region, PeerId removed) {
  OutboxFor(to).writer.AddRemoved(region, removed);
}

void RaftTransport::SendQuestion(const StoreLife& to, RegionId region, PeerId asks) {
  OutboxFor(to).writer.AddQuestion(region, asks);
}

void RaftTransport::SendPresence(const StoreRoutes::Probe& path, bool asks, uint64_t boot) {
  OutboxVia(path.to, path.hop).writer.AddPresence(asks, boot);
}

void RaftTransport::SendNote(const StoreLife& to, EnvelopeItemKind kind, RegionId region, const SleepNote& note) {
  Outbox& outbox = OutboxFor(to);
  outbox.writer.AddNote(kind, region, note);
  if (outbox.writer.size_bytes() >= options_.frame_bytes_max) FlushOne(to, outbox);
}

void RaftTransport::Flush() {
  for (auto& [key, outbox] : outboxes_) {
    if (!outbox.writer.empty()) FlushOne(StoreLife{std::get<0>(key), std::get<1>(key)}, outbox);
  }
}

void RaftTransport::FlushOne(const StoreLife& to, Outbox& outbox) {
  if (!TrySend(outbox.hop, Channel::kRaft, outbox.writer.Take())) listener_.OnUnreachable(to.store);
}

void RaftTransport::Forward(Channel channel, StoreId from, StoreId hop, StoreId to, ByteView message) {
  if (!hop.valid() || hop != from || !to.valid() || IsClientNode(NodeId(to.value()))) return;
  if (TrySend(to, channel, Bytes(message))) ORRERY_PROBE(runtime_.probes, "region.relay.forwarded");
}

bool RaftTransport::TrySend(StoreId hop, Channel channel, Bytes message) {
  const Endpoint endpoint{NodeIdOf(hop)};
  const size_t queued = runtime_.network.QueuedBytes(endpoint);
  // A connection that takes nothing must not take our memory; the follower is probed when it is back.
  if (queued > 0 && queued + message.size() > options_.send_queue_bytes_max) {
    ORRERY_PROBE(runtime_.probes, "region.transport.queue_full");
    return false;
  }
  runtime_.network.Send(endpoint, channel, std::move(message));
  return true;
}

void RaftTransport::OnMessage(Endpoint from, Bytes message) {
  listener_.OnFrame(from, std::move(message));
}

void RaftTransport::OnDisconnect(Endpoint peer) {
  if (!IsClientNode(peer.node)) listener_.OnUnreachable(StoreId(peer.node.value()));
}

}  // namespace orrery
