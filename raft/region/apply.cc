#include "raft/region/log/entry.h"
#include "raft/region/observer.h"
#include "raft/region/peer.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"

// Committed entries become state: the machine's writes, the region's record and the applied index in one atomic batch.
// It is not synced: what a crash takes is applied again from the log, which is.
//
// 1. BuildApplyBatch takes entries off the queue and lets the machine turn them into writes. Nothing is read.
// 2. WriteApplyBatch gives the batch to the engine. If that is short of memory the batch stays pending and is tried
//    again; until then readers see the state before it. Many rows go ahead of it, over several turns (RowPortions).
// 3. FinishApplyBatch makes it known: observers, proposers, Raft, and whoever lives by the range or the members.

namespace orrery {
namespace {

/// Copying a larger batch costs more than a write of its own.
constexpr size_t kOfferedBytesMax = size_t{64} << 10;

uint64_t HashEntry(const raft::Entry& entry) {
  return Hash64(entry.payload.view(), static_cast<uint64_t>(entry.kind));
}

}  // namespace

/// Who was removed waits to be destroyed. Others may have split the region since: it founds no child.
bool Peer::MayApply() const {
  return !stopped_ && !installing_ && (!initialised() || routes_.IsMember(id()));
}

/// Nobody waits for a follower's plain commands, so it applies many in one batch.
bool Peer::WantsToApply() const {
  if (!apply_queue_.has_entries() || AwaitsSource() || fill_.importing) return false;
  return raft_->role() != raft::Role::kFollower || apply_queue_.is_due() || IsEager() || raft_->log().has_committed() ||
         applied_waiters_.HasWaiters();
}

/// False if there is nothing to apply now.
bool Peer::BuildPending() {
  if (!WantsToApply()) return false;
  if (context_.runtime.probes.Buggify("region.apply.later", 0.3)) return false;  // Legal: applying has no deadline.
  if (fill_.unsealed && !SealsFill(apply_queue_.entry(0))) {
    DropUnsealed();
    return false;
  }
  ApplyBatch batch;
  batch.fences_before = machine_->fences();
  if (!BuildApplyBatch(batch)) return false;
  apply_queue_.SetPending(std::move(batch));
  return true;
}

const WriteBatch* Peer::OfferApplyBatch() {
  if (!MayApply() || apply_queue_.has_pending() || !BuildPending()) return nullptr;
  const ApplyBatch& batch = apply_queue_.pending();
  if (batch.record || batch.full() || batch.portions || batch.writes.size_bytes() > kOfferedBytesMax) return nullptr;
  // Legal: as in WriteApplyBatch.
  if (context_.runtime.probes.Buggify("region.apply.engine_full", 0.8)) return nullptr;
  CountWork(WorkOfRows(batch.writes.count(), batch.writes.size_bytes()));
  return &batch.writes;
}

void Peer::ApplyCommitted() {
  const size_t work_limit = CountedWork() + kWorkUnitsPerSlice;
  while (MayApply() && (apply_queue_.has_pending() || BuildPending())) {
    if (RowPortions* const portions = apply_queue_.pending().portions.get(); portions != nullptr && !portions->done()) {
      ORRERY_PROBE(context_.runtime.probes, "region.apply.portion");
      // Legal: the store then comes back a little later, as when the engine is full.
      const bool written = WasWritten(portions->WriteNext(context_.committer));
      if (written && !context_.runtime.probes.Buggify("region.apply.pause_in_portions", 0.5)) host_.MarkDirty(*this);
      break;
    }
    if (!WriteApplyBatch()) return;
    ApplyBatch batch = apply_queue_.TakePending();
    CountWork(WorkOfRows(batch.writes.count(), batch.writes.size_bytes()));
    const bool had_portions = batch.portions != nullptr;  // Snapshots and splits have waited for a settled turn.
    FinishApplyBatch(std::move(batch));
    if (had_portions || CountedWork() >= work_limit) break;  // HasWork() asks for another turn.
  }
  if (!stopped_) reads_.Serve(*raft_, applied_);
}

/// Takes entries off the queue. False if the replica had to stop.
bool Peer::BuildApplyBatch(ApplyBatch& batch) {
  size_t entries_max = apply_queue_.EntriesOfOneBatch();
  if (context_.runtime.probes.Buggify("region.apply.one_entry", 0.2)) entries_max = 1;  // Legal: any prefix is.
  std::vector<WriteBatch::Origin> origins;
  for (size_t i = 0; i < entries_max; ++i) {
    const raft::Entry& entry = apply_queue_.entry(i);
    if (entry.payload.size() < WriteBatch::kExcerptBytesMin) continue;
    origins.push_back({.region = region_id(), .index = entry.index, .payload = entry.payload.view()});
  }
  batch.writes.SetOrigins(origins);
  Status status;
  size_t count = 0;
  // A hash needs the state exactly as of its entry, and behind a split entries belong to another version.
  for (; count < entries_max && !batch.full() && status.ok(); ++count) {
    status = ApplyEntry(batch, apply_queue_.entry(count));
  }
  if (status.ok()) {
    if (NextRows rows = batch.record || batch.full() ? NextRows() : machine_->TakeManyRows()) {
      std::vector<Payload> payloads;
      payloads.reserve(count);
      for (size_t i = 0; i < count; ++i) payloads.push_back(apply_queue_.entry(i).payload);
      batch.portions = std::make_unique<RowPortions>(context_.engine, std::move(rows), std::move(payloads), origins);
    }
    machine_->FinishBatch(batch.entries.back().index, batch.writes);
    status = PutMerge(batch);
  }
  batch.writes.SetOrigins({});
  if (!status.ok()) {
    StopStore(status.Wrap("region " + ToString(region_id()) + ", applying"));
    return false;
  }
  const AppliedEntry& last = batch.entries.back();
  apply_queue_.PopEntries(count);
  PutChildren(batch);
  if (!batch.children.empty()) machine_->Shrink(batch.record->begin, batch.record->end, batch.writes);
  if (batch.record) storage_.PutRegion(batch.writes, *batch.record);
  storage_.PutApplied(batch.writes, ApplyRecord{.applied = last.index, .term = last.term});
  return true;
}

Status Peer::ApplyEntry(ApplyBatch& batch, const raft::Entry& entry) {
  AppliedEntry applied{.index = entry.index, .term = entry.term};
  if (context_.observer != nullptr) applied.hash = HashEntry(entry);
  switch (entry.kind) {
    case raft::EntryKind::kConfChange: ApplyConfChange(batch, entry.index); break;
    case raft::EntryKind::kCommand: ORRERY_RETURN_IF_ERROR(ApplyCommands(batch, applied, entry.payload.view())); break;
    case raft::EntryKind::kShell:
      ORRERY_RETURN_IF_ERROR(ApplyShellCommand(batch, applied, entry.payload.view()));
      break;
  }
  batch.entries.push_back(std::move(applied));
  return Status::Ok();
}

Status Peer::ApplyCommands(ApplyBatch& batch, AppliedEntry& applied, ByteView payload) {
  EntryReader reader(payload);
  applied.outcomes.reserve(reader.count());
  const LogPosition at{.index = applied.index, .term = applied.term};
  // Splits and steps of merges end their batch: region_ and merge_ are right for the whole of this one.
  const bool outdated = reader.region_version() != region_.epoch.version || frozen();
  while (reader.Next()) {
    if (outdated) {
      ORRERY_PROBE(context_.runtime.probes, "region.apply.old_version");
      applied.outcomes.push_back(ApplyOutcome{.code = StatusCode::kEpochNotMatch, .index = applied.index});
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(ApplyOutcome outcome, machine_->Apply(at, reader.command(), batch.writes));
    if (context_.observer != nullptr) {
      context_.observer->OnCommand(region_id(), at.index, at.term, applied.outcomes.size(), reader.command(),
                                   outcome.code);
    }
    applied.outcomes.push_back(outcome);
  }
  return reader.status();
}

Status Peer::ApplyShellCommand(ApplyBatch& batch, AppliedEntry& applied, ByteView payload) {
  ORRERY_ASSIGN_OR_RETURN(const RegionCommand command, DecodeRegionCommand(payload));
  ApplyOutcome outcome{.index = applied.index};
  switch (command.kind) {
    case RegionCommandKind::kHashState: batch.hash_state = true; break;
    case RegionCommandKind::kVerifyHash: break;
    case RegionCommandKind::kCompactLog: batch.compact_to = std::max(batch.compact_to, command.index); break;
    case RegionCommandKind::kSplit: outcome = ApplySplit(batch, applied.index, command); break;
    case RegionCommandKind::kMerge: outcome = ApplyMerge(batch, applied.index, command); break;
    case RegionCommandKind::kEndFill: {
      ORRERY_ASSIGN_OR_RETURN(outcome, ApplyEndOfFill(batch, applied.index, command));
      break;
    }
  }
  applied.outcomes.push_back(outcome);
  return Status::Ok();
}

/// The record as this batch leaves it, to be changed.
RegionRecord& Peer::Changed(ApplyBatch& batch) const {
  if (!batch.record) batch.record = record_;
  return *batch.record;
}

void Peer::ApplyConfChange(ApplyBatch& batch, LogIndex index) {
  RegionRecord& record = Changed(batch);
  const bool was_joint = record.conf.IsJoint();
  record.conf = apply_queue_.TakeConf(index);
  ++record.epoch.conf_version;
  batch.removed = record.conf.Find(id()) == nullptr;
  if (!std::exchange(batch.conf_changed, true)) batch.conf_since = conf_since_;
  if (!was_joint || record.conf.IsJoint()) batch.conf_since = index;
}

/// False if the engine wants us to wait, or failed.
bool Peer::WriteApplyBatch() {
  // Legal: write buffers may stay full for any time, while a new leader already knows what is committed.
  if (context_.runtime.probes.Buggify("region.apply.engine_full", 0.8)) return false;
  return WasWritten(context_.committer.TryApply(apply_queue_.pending().writes));
}

bool Peer::WasWritten(const Status& written) {
  if (written.ok()) return true;
  if (written.code() == StatusCode::kBusy) {
    ORRERY_PROBE(context_.runtime.probes, "region.apply.engine_busy");
    return false;
  }
  StopStore(written.Wrap("region " + ToString(region_id()) + ", writing applied entries"));
  return false;
}

void Peer::FinishApplyBatch(ApplyBatch batch) {
  applied_ = batch.entries.back().index;
  applied_term_ = batch.entries.back().term;
  fill_.unsealed.reset();  // If there were unsealed rows, the batch began with their seal.
  fill_.before.reset();
  if (context_.observer != nullptr) {
    for (const AppliedEntry& entry : batch.entries) {
      context_.observer->OnApplied(region_id(), id(), entry.index, entry.term, entry.hash);
    }
  }
  if (batch.record) record_ = *batch.record;
  if (batch.conf_changed) AdoptConf(batch.conf_since);
  if (batch.merge) AdoptMerge(batch);
  if (batch.record) SetRegion();
  if (!batch.children.empty()) host_.OnSplit(*this, batch.children, std::move(batch.machines));
  if (batch.hash_state) HashState();
  retention_.AllowCut(std::min(batch.compact_to, applied_));
  for (const AppliedEntry& entry : batch.entries) proposals_.Resolve(entry.index, entry.term, entry.outcomes);
  raft_->ReportApplied(applied_);
  applied_waiters_.NotifyAll();
  if (batch.absorbed.valid() || frozen()) RestartLeadership();
  if (batch.record && announced_) context_.leaderships->OnRegionChanged(region_);
  AnnounceLeadership();
  AfterStep();
}

/// A snapshot takes the place of what is committed and not applied, or the replica is destroyed.
void Peer::DropUnapplied() {
  const std::optional<ApplyBatch> pending = apply_queue_.Clear();
  if (!pending) return;
  for (size_t i = 0; i < pending->children.size(); ++i) {
    WriteBatch nothing;  // Their records never reached the engine.
    if (pending->machines[i] != nullptr) context_.logs.Destroy(nothing, pending->children[i].id);
  }
}

}  // namespace orrery
