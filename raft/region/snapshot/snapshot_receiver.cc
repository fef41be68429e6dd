#include "raft/region/snapshot/snapshot_receiver.h"

#include "raft/core/codec.h"
#include "raft/region/options.h"
#include "raft/region/region_keys.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/log.h"
#include "runtime/network.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

Bytes ImportKey(RegionId region) {
  Bytes key;
  Encoder(key).BigEndian64(region.value());
  return key;
}

Result<raft::Message> DecodeInstall(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(raft::Message message, raft::DecodeMessage(bytes));
  if (!std::holds_alternative<raft::InstallSnapshot>(message.body)) {
    return Status(StatusCode::kCorruption, "snapshot message: not an install message");
  }
  return message;
}

}  // namespace

SnapshotReceiver::SnapshotReceiver(Runtime& runtime, Engine& engine, const RegionOptions& options, ClusterId cluster,
                                   StoreLife self, Listener& listener, BeginFill begin_fill)
    : runtime_(runtime),
      engine_(engine),
      options_(options),
      cluster_(cluster),
      self_(self),
      listener_(listener),
      begin_fill_(std::move(begin_fill)),
      places_(options.snapshot_receives_max, options.snapshot_patience) {}

SnapshotReceiver::~SnapshotReceiver() {
  for (auto& [region, incoming] : incoming_) incoming->fiber.Reset();
  for (auto& incoming : finished_) incoming->fiber.Reset();
}

void SnapshotReceiver::OnChunk(Bytes bytes) {
  std::erase_if(finished_, [](const auto& incoming) { return !incoming->fiber.running(); });
  const Result<SnapshotMessage> decoded = DecodeSnapshotMessage(bytes);
  if (!decoded.ok()) return;  // Counted by whoever looked at it first.
  const SnapshotMessage& message = decoded.value();
  const auto found = incoming_.find(message.region);
  const bool known = found != incoming_.end() && found->second->stream == message.stream;
  if (message.kind == SnapshotMessageKind::kProbe) return OnProbe(message, std::move(bytes));
  // Another one is all here, and Raft is about to look at it.
  if (!known && found != incoming_.end() && found->second->staged) {
    return Answer(message, SnapshotMessageKind::kRefuse, 0, false);
  }
  if (known && message.sequence < found->second->taken) {
    return Answer(message, SnapshotMessageKind::kTaken, found->second->taken, found->second->staged);
  }
  if (!known) {
    if (message.sequence != 0) return;  // The middle of something forgotten: its sender will begin again.
    Result<raft::Message> install = DecodeInstall(message.install);
    if (!install.ok()) {
      ORRERY_PROBE(runtime_.probes, "region.snapshot.malformed");
      return;
    }
    const bool room = found != incoming_.end() || places_.HasRoomFor(message.from.store, runtime_.clock.Now());
    std::optional<KeyRange> keys;
    if (room && message.state_of.id == message.region) keys = listener_.MayReceive(message.state_of, install->to);
    if (!keys) return Answer(message, SnapshotMessageKind::kRefuse, 0, false);
    Begin(message, *std::move(install), *std::move(keys));
  }
  Incoming& incoming = *incoming_.at(message.region);
  if (incoming.staged || incoming.chunks.size() >= options_.snapshot_window_chunks) return;
  incoming.chunks.push_back(std::move(bytes));
  incoming.work.NotifyAll();
}

/// `probe` points into `bytes`.
void SnapshotReceiver::OnProbe(const SnapshotMessage& probe, Bytes&& bytes) {
  const auto found = incoming_.find(probe.region);
  if (found == incoming_.end()) return Answer(probe, SnapshotMessageKind::kMissing, 0, false);
  Incoming& incoming = *found->second;
  if (incoming.stream != probe.stream) return Answer(probe, SnapshotMessageKind::kRefuse, 0, false);
  if (incoming.staged) return Answer(probe, SnapshotMessageKind::kTaken, incoming.taken, true);
  // Else it could take the place of a chunk. The answers to those that wait show that they have arrived.
  if (!incoming.chunks.empty()) return;
  incoming.chunks.push_back(std::move(bytes));
  incoming.work.NotifyAll();
}

void SnapshotReceiver::Begin(const SnapshotMessage& message, raft::Message install, KeyRange keys) {
  Drop(message.region);
  auto incoming = std::make_unique<Incoming>();
  incoming->stream = message.stream;
  incoming->from = message.from;
  incoming->install = std::move(install);
  incoming->state_of = message.state_of;
  incoming->keys = std::move(keys);
  Incoming& place = *incoming;
  const RegionId region = message.region;
  incoming_[region] = std::move(incoming);
  places_.Take(region.value(), message.from.store, runtime_.clock.Now());
  place.fiber = runtime_.domain.Spawn(FiberName("snapshot receiver", HashCombine(region.value(), message.stream)),
                                      [this, region, &place] { Run(region, place); });
}

void SnapshotReceiver::Run(RegionId region, Incoming& incoming) {
  const std::vector<KeyRange> ranges = AllRows(region, incoming.keys.begin, incoming.keys.end);
  Result<std::unique_ptr<RangeImport>> import =
      begin_fill_ ? begin_fill_(region, incoming.keys) : engine_.BeginImport(ImportKey(region), ranges);
  if (!import.ok()) {
    ORRERY_LOG(runtime_.log, LogLevel::kError, "snapshot", "{}", import.status().ToString());
    return Finish(region, incoming);
  }
  incoming.import = *std::move(import);
  while (!incoming.import->complete()) {
    const Deadline patience = Deadline::After(runtime_.clock.Now(), options_.snapshot_patience);
    if (incoming.chunks.empty() && !incoming.work.WaitUntil(patience)) {
      ORRERY_PROBE(runtime_.probes, "region.snapshot.receive_abandoned");
      return Finish(region, incoming);
    }
    while (!incoming.chunks.empty() && !incoming.import->complete()) {
      if (!StageOne(region, incoming)) return Finish(region, incoming);
    }
  }
  if (begin_fill_) Finish(region, incoming);
}

/// Suspends.
Status SnapshotReceiver::Take(const SnapshotMessage& message, Incoming& incoming) {
  const bool ends_chunk = message.kind == SnapshotMessageKind::kChunk;
  if (ends_chunk && incoming.parts.empty()) return incoming.import->AddChunk(message.chunk);
  if (incoming.parts.size() + message.chunk.size() > kMessageBytesMax) {
    return Status(StatusCode::kCorruption, "snapshot message: its parts exceed the size of any chunk");
  }
  incoming.parts += message.chunk;
  return ends_chunk ? incoming.import->AddChunk(std::exchange(incoming.parts, Bytes())) : Status::Ok();
}

bool SnapshotReceiver::StageOne(RegionId region, Incoming& incoming) {
  const Bytes bytes = std::move(incoming.chunks.front());
  incoming.chunks.pop_front();
  const SnapshotMessage message = DecodeSnapshotMessage(bytes).value();
  if (message.kind == SnapshotMessageKind::kProbe) {
    const bool lacks = incoming.taken < message.sequence;
    Answer(message, lacks ? SnapshotMessageKind::kMissing : SnapshotMessageKind::kNoneMissing, incoming.taken, false);
    return true;
  }
  if (message.sequence == incoming.taken) {
    const Status added = Take(message, incoming);
    if (!added.ok()) {
      ORRERY_PROBE(runtime_.probes, "region.snapshot.bad_chunk");
      ORRERY_LOG(runtime_.log, LogLevel::kWarn, "snapshot", "region {}: {}", region.value(), added.ToString());
      return false;
    }
    ++incoming.taken;
    if (incoming.import->complete()) {
      incoming.staged = true;
      listener_.OnStaged(region, incoming.from, incoming.install);
    }
  }
  Answer(message, SnapshotMessageKind::kTaken, incoming.taken, incoming.staged);
  return true;
}

/// Ends an attempt from within its own fiber, which therefore must outlive this call.
void SnapshotReceiver::Finish(RegionId region, Incoming& incoming) {
  incoming.import.reset();
  const auto found = incoming_.find(region);
  if (found == incoming_.end() || found->second.get() != &incoming) return;
  TellGivenUp(region, incoming);
  places_.Release(region.value(), incoming.staged, runtime_.clock.Now());
  finished_.push_back(std::move(found->second));
  incoming_.erase(found);
}

bool SnapshotReceiver::HasStaged(RegionId region, LogIndex index, Term term) const {
  const auto found = incoming_.find(region);
  if (found == incoming_.end() || !found->second->staged) return false;
  const raft::SnapshotMeta& meta = std::get<raft::InstallSnapshot>(found->second->install.body).meta;
  return meta.index == index && meta.term == term;
}

const Region& SnapshotReceiver::StagedRegion(RegionId region) const {
  return incoming_.at(region)->state_of;
}

const KeyRange& SnapshotReceiver::StagedKeys(RegionId region) const {
  return incoming_.at(region)->keys;
}

std::unique_ptr<RangeImport> SnapshotReceiver::TakeStaged(RegionId region, LogIndex index, Term term) {
  if (!HasStaged(region, index, term)) return nullptr;
  return std::move(incoming_.at(region)->import);
}

void SnapshotReceiver::Drop(RegionId region) {
  const auto found = incoming_.find(region);
  if (found == incoming_.end()) return;
  TellGivenUp(region, *found->second);
  places_.Release(region.value(), found->second->staged, runtime_.clock.Now());
  found->second->fiber.Reset();
  incoming_.erase(found);
}

/// Its sender would take silence for a loss, and send the snapshot again.
void SnapshotReceiver::TellGivenUp(RegionId region, const Incoming& incoming) {
  if (incoming.staged) return;
  Answer({.from = incoming.from, .region = region, .stream = incoming.stream}, SnapshotMessageKind::kRefuse, 0, false);
}

void SnapshotReceiver::Answer(const SnapshotMessage& message, SnapshotMessageKind kind, uint64_t taken, bool complete) {
  const SnapshotMessage answer{.kind = kind,
                               .cluster = cluster_,
                               .from = self_,
                               .to = message.from,
                               .region = message.region,
                               .stream = message.stream,
                               .sequence = taken,
                               .complete = complete,
                               .is_fill = begin_fill_ != nullptr};
  runtime_.network.Send(Endpoint{NodeIdOf(message.from.store)}, Channel::kSnapshot, EncodeSnapshotMessage(answer));
}

}  // namespace orrery
