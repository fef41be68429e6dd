#include "raft/region/store/transport.h"

#include "raft/core/codec.h"
#include "raft/region/options.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

namespace orrery {

RaftTransport::RaftTransport(Runtime& runtime, const RegionOptions& options, ClusterId cluster, StoreLife self,
                             Listener& listener)
    : runtime_(runtime), options_(options), cluster_(cluster), self_(self), listener_(listener) {
  runtime_.network.Listen(Channel::kRaft, this);
}

RaftTransport::~RaftTransport() {
  runtime_.network.Listen(Channel::kRaft, nullptr);
}

EnvelopeWriter& RaftTransport::OutboxFor(const StoreLife& to) {
  return outboxes_.try_emplace({to.store, to.incarnation}, cluster_, self_, to).first->second;
}

void RaftTransport::Send(const StoreLife& to, RegionId region, const raft::Message& message) {
  EnvelopeWriter& outbox = OutboxFor(to);
  outbox.AddRaft(region, message);
  if (outbox.size_bytes() >= options_.frame_bytes_max) FlushOne(to.store, outbox);
}

void RaftTransport::Introduce(const StoreLife& to, const Region& region, const raft::Message& message) {
  EnvelopeWriter& outbox = OutboxFor(to);
  scratch_.clear();
  raft::EncodeMessage(message, scratch_);
  outbox.AddIntroduction(region, scratch_);
  if (outbox.size_bytes() >= options_.frame_bytes_max) FlushOne(to.store, outbox);
}

void RaftTransport::SendRemoved(const StoreLife& to, RegionId region, PeerId removed) {
  OutboxFor(to).AddRemoved(region, removed);
}

void RaftTransport::SendQuestion(const StoreLife& to, RegionId region, PeerId asks) {
  OutboxFor(to).AddQuestion(region, asks);
}

void RaftTransport::SendPresence(const StoreLife& to, bool asks, uint64_t boot) {
  OutboxFor(to).AddPresence(asks, boot);
}

void RaftTransport::SendNote(const StoreLife& to, EnvelopeItemKind kind, RegionId region, const SleepNote& note) {
  EnvelopeWriter& outbox = OutboxFor(to);
  outbox.AddNote(kind, region, note);
  if (outbox.size_bytes() >= options_.frame_bytes_max) FlushOne(to.store, outbox);
}

void RaftTransport::Flush() {
  for (auto& [to, outbox] : outboxes_) {
    if (!outbox.empty()) FlushOne(to.first, outbox);
  }
}

void RaftTransport::FlushOne(StoreId to, EnvelopeWriter& outbox) {
  const Endpoint endpoint{NodeIdOf(to)};
  Bytes frame = outbox.Take();
  const size_t queued = runtime_.network.QueuedBytes(endpoint);
  // A connection that takes nothing must not take our memory; the follower is probed when it is back.
  if (queued > 0 && queued + frame.size() > options_.send_queue_bytes_max) {
    ORRERY_PROBE(runtime_.probes, "region.transport.queue_full");
    return listener_.OnUnreachable(to);
  }
  runtime_.network.Send(endpoint, Channel::kRaft, std::move(frame));
}

void RaftTransport::OnMessage(Endpoint, Bytes message) {
  listener_.OnFrame(std::move(message));
}

void RaftTransport::OnDisconnect(Endpoint peer) {
  if (!IsClientNode(peer.node)) listener_.OnUnreachable(StoreId(peer.node.value()));
}

}  // namespace orrery
