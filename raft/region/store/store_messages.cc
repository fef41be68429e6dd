#include "raft/core/codec.h"
#include "raft/region/peer_id.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

// What arrives from other stores.

namespace orrery {

void Store::OnFrame(Bytes frame) {
  // Legal: the loop may stand still at any time, until what came before fills the inbox.
  const bool full = parts_.runtime.probes.Buggify("region.store.inbox_full", 0.02);
  if (full || !frames_.TryPut(std::move(frame))) ORRERY_PROBE(parts_.runtime.probes, "region.store.frame_dropped");
  Wake();
}

void Store::OnMessage(Endpoint, Bytes message) {
  if (!snapshots_.messages().TryPut(std::move(message))) {
    ORRERY_PROBE(parts_.runtime.probes, "region.store.snapshot_message_dropped");
  }
  Wake();
}

void Store::OnUnreachable(StoreId store) {
  unreachable_.insert(store);
  Wake();
}

void Store::DispatchFrame(ByteView frame) {
  const Result<Envelope> decoded = DecodeEnvelope(frame);
  if (!decoded.ok()) {
    ORRERY_PROBE(parts_.runtime.probes, "region.envelope.malformed");
    ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "region", "{}", decoded.status().ToString());
    return;
  }
  const Envelope& envelope = decoded.value();
  if (envelope.cluster != parts_.cluster) {
    ORRERY_PROBE(parts_.runtime.probes, "region.envelope.wrong_cluster");
    return;
  }
  // Meant for what stood here before a disk was lost: none of its promises are ours.
  if (envelope.to != parts_.self) {
    ORRERY_PROBE(parts_.runtime.probes, "region.envelope.wrong_life");
    return;
  }
  if (contacts_.Heard(envelope.from)) sleep_.OnStoreChanged(envelope.from, WakeCause::kReturn);
  for (const EnvelopeItem& item : envelope.items) {
    switch (item.kind) {
      case EnvelopeItemKind::kRaft:
      case EnvelopeItemKind::kIntroduction: DispatchRaft(envelope.from, item); break;
      case EnvelopeItemKind::kRemoved: {
        Peer* peer = Find(item.region);
        if (peer != nullptr && peer->id() == item.removed) peer->OnRemovedNotice();
        break;
      }
      case EnvelopeItemKind::kQuestion: {
        Peer* peer = Find(item.region);
        if (peer != nullptr) peer->OnQuestion(envelope.from, item.removed);
        break;
      }
      case EnvelopeItemKind::kPresence:
      case EnvelopeItemKind::kSleep:
      case EnvelopeItemKind::kAsleep:
      case EnvelopeItemKind::kWake: sleep_.OnNote(envelope.from, item); break;
    }
  }
}

void Store::DispatchRaft(const StoreLife& from, const EnvelopeItem& item) {
  const Result<raft::Message> message = raft::DecodeMessage(item.message);
  if (!message.ok()) {
    ORRERY_PROBE(parts_.runtime.probes, "region.envelope.bad_message");
    ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "region", "{}", message.status().ToString());
    return;
  }
  // These come with their content, by the snapshot receiver.
  if (std::holds_alternative<raft::InstallSnapshot>(message.value().body)) {
    ORRERY_PROBE(parts_.runtime.probes, "region.envelope.bad_message");
    return;
  }
  Peer* peer = FindOrCreate(item, message.value());
  if (peer == nullptr) return KeepEarly(from, item, message.value());
  const auto* append = std::get_if<raft::AppendRequest>(&message.value().body);
  if (append != nullptr && !append->entries.empty() && !HasRoom(peer, {.bytes = item.message.size()})) return;
  peer->Step(from, message.value());
  dirty_.push_back(item.region);
}

bool Store::HasRoom(const Peer* peer, ReplicaInput input) const {
  if (peer == nullptr || peer->region_id() == kPdRegion || !parts_.has_room || parts_.has_room(*peer, input))
    return true;
  ORRERY_PROBE(parts_.runtime.probes, "region.store.no_room");
  return false;
}

/// A leader or a candidate introduces its region to a peer that does not exist yet, and so creates it: its store was
/// named, so it was added.
Peer* Store::FindOrCreate(const EnvelopeItem& item, const raft::Message& message) {
  Peer* peer = Find(item.region);
  if (peer != nullptr && peer->id() == message.to) return peer;
  if (peer != nullptr) {
    if (message.to < peer->id()) {
      ORRERY_PROBE(parts_.runtime.probes, "region.peer.stale_message");
      return nullptr;
    }
    // This store was removed and added again, and has not heard of the first.
    ORRERY_PROBE(parts_.runtime.probes, "region.peer.replaced");
    if (!peer->installing()) removals_.Want(item.region);
    return nullptr;
  }
  if (!item.introduced || !MayCreate(*item.introduced, message.to)) {
    ORRERY_PROBE(parts_.runtime.probes, "region.peer.unknown");
    return nullptr;
  }
  return CreatePeer(*item.introduced, message.to);
}

/// No replica begins over keys that another one here holds: a split of that one, or a newer snapshot, has not come yet.
/// It will be asked for again.
bool Store::MayCreate(const Region& region, PeerId id) const {
  if (removals_.IsLeaving(region.id)) return false;
  // Also set while Initialise waits for its batch.
  if (parts_.logs.Find(region.id) != nullptr) return false;
  if (ranges_.IsTaken(region.begin, region.end, region.id)) {
    ORRERY_PROBE(parts_.runtime.probes, "region.peer.range_taken");
    return false;
  }
  const auto tombstone = tombstones().find(region.id);
  if (tombstone != tombstones().end() && tombstone->second.peer >= id) return false;
  // A waiting replica may claim less than it was introduced with, after a failed snapshot or a restart. A child that
  // began here could keep out its parent's snapshot, which the parent's other voters may need to commit the split.
  return !pending_.HasOlderWaiting(region);
}

Peer* Store::CreatePeer(const Region& region, PeerId id) {
  ORRERY_PROBE(parts_.runtime.probes, "region.peer.created");
  GroupLog& log = parts_.logs.Create(carried_, region.id, LogIndex(0), Term(0));
  auto peer = std::make_unique<Peer>(context_, static_cast<PeerHost&>(*this), log);
  peer->InitNew(carried_, id, region);
  if (const Status loaded = peer->Load(); !loaded.ok()) {
    parts_.runtime.process.Exit(loaded.Wrap("new replica of region " + ToString(region.id)));
    return nullptr;
  }
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "region", "{}: became peer {}", ToString(region), id.value());
  Peer* created = peer.get();
  peers_[region.id] = std::move(peer);
  pending_.AddWaiting(created->region());
  ranges_.Set(region.id, region.begin, region.end);
  dirty_.push_back(region.id);  // It needs ticks even if the message that introduced it is dropped.
  return created;
}

/// A child's first candidate may be heard before the split is applied here. Its next try would come a whole election
/// timeout later: the last request of each such region waits for the split.
void Store::KeepEarly(const StoreLife& from, const EnvelopeItem& item, const raft::Message& message) {
  const bool founder = AddedAt(message.to) == LogIndex(0) && AddedAt(message.from) == LogIndex(0);
  if (!founder || !std::holds_alternative<raft::VoteRequest>(message.body)) return;
  if (Find(item.region) != nullptr || tombstones().contains(item.region)) return;
  pending_.KeepEarly(item.region, {.from = from, .message = message});
}

void Store::DispatchSnapshot(Bytes bytes) {
  const Result<SnapshotMessage> message = DecodeSnapshotMessage(bytes);
  if (!message.ok()) {
    ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.malformed");
    return;
  }
  if (message.value().cluster != parts_.cluster || message.value().to != parts_.self) {
    ORRERY_PROBE(parts_.runtime.probes, "region.snapshot.wrong_life");
    return;
  }
  if (message->kind == SnapshotMessageKind::kChunk || message->kind == SnapshotMessageKind::kPart ||
      message->kind == SnapshotMessageKind::kProbe) {
    if (!HasRoom(Find(message->region), {.bytes = bytes.size(), .is_snapshot = true})) return;
    message->is_fill ? fills().OnChunk(std::move(bytes)) : receiver_.OnChunk(std::move(bytes));
  } else {
    message->is_fill ? fills().OnAnswer(*message) : snapshots_.OnAnswer(*message);
  }
}

}  // namespace orrery
