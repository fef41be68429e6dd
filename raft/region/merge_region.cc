#include "raft/region/observer.h"
#include "raft/region/peer.h"
#include "raft/region/region_keys.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"

// A replica's part in merges (merge.h). Its MergeState is one of the machine's rows, so snapshots carry it.

namespace orrery {
namespace {

Bytes MergeStateKey(RegionId region) {
  return MachineKey(region, "~merge");
}

void CountMergeStep(Probes& probes, MergeStep step) {
  switch (step) {
    case MergeStep::kExpect: ORRERY_PROBE(probes, "region.merge.expected"); return;
    case MergeStep::kFreeze: ORRERY_PROBE(probes, "region.merge.frozen"); return;
    case MergeStep::kAbsorb: ORRERY_PROBE(probes, "region.merge.absorbed"); return;
    case MergeStep::kAbandon: ORRERY_PROBE(probes, "region.merge.abandoned"); return;
    case MergeStep::kThaw: ORRERY_PROBE(probes, "region.merge.thawed"); return;
    case MergeStep::kRelease: ORRERY_PROBE(probes, "region.merge.released"); return;
  }
}

}  // namespace

Status Peer::Frozen() {
  return Status(StatusCode::kUnavailable, "the region is being merged");
}

void Peer::ProposeMerge(MergeStep step, const MergeAttempt& attempt, ProposeDone done) {
  if (stopped_) return done(Status(StatusCode::kUnavailable, "the replica has stopped"));
  if (!is_leader()) return done(NotLeader());
  if (proposals_.splitting()) return done(Status(StatusCode::kBusy, "another change of the region is under way"));
  Wake(WakeCause::kRequest);
  proposals_.AddShell(
      {.kind = RegionCommandKind::kMerge, .version = region_.epoch.version, .merge_step = step, .merge = attempt},
      std::move(done));
  host_.MarkDirty(*this);
}

/// Suspends.
Status Peer::LoadMerge() {
  merge_ = MergeState();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row,
                          context_.engine.Get(ColumnFamily::kMeta, MergeStateKey(region_id())));
  if (!row) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(merge_, DecodeMergeState(*row));
  return Status::Ok();
}

ApplyOutcome Peer::ApplyMerge(ApplyBatch& batch, LogIndex index, const RegionCommand& command) {
  const RegionRecord& before = batch.record ? *batch.record : record_;
  const Region region{
      .id = region_id(), .epoch = before.epoch, .begin = before.begin, .end = before.end, .members = {}};
  const bool begins = command.merge_step == MergeStep::kExpect || command.merge_step == MergeStep::kFreeze;
  std::optional<MergeChange> change = ApplyMergeStep(region, merge_, command.merge_step, command.merge, index);
  if (!change || (begins && before.conf.IsJoint())) {
    ORRERY_PROBE(context_.runtime.probes, "region.merge.no_effect");
    return ApplyOutcome{.code = StatusCode::kConflict, .index = index};
  }
  const bool absorbs = command.merge_step == MergeStep::kAbsorb;
  ORRERY_ASSERT(!begins || merge_.role == MergeRole::kNone);
  ORRERY_ASSERT(!absorbs || (merge_.role == MergeRole::kExpecting && merge_.attempt == command.merge));
  ORRERY_ASSERT(absorbs || change->begin == region.begin);
  // Only the end of its own attempt thaws a source, and no freeze of that attempt has an effect afterwards.
  const bool thaws = command.merge_step == MergeStep::kThaw;
  ORRERY_ASSERT(merge_.role != MergeRole::kFrozen || (thaws && merge_.attempt == command.merge));
  ORRERY_ASSERT(!thaws || change->version != command.merge.source_epoch.version);
  CountMergeStep(context_.runtime.probes, command.merge_step);
  if (command.merge_step == MergeStep::kAbsorb) batch.absorbed = command.merge.source;
  if (change->version != region.epoch.version) {
    RegionRecord& record = Changed(batch);
    record.epoch.version = change->version;
    record.begin = std::move(change->begin);
  }
  batch.merge = std::move(change->state);
  return ApplyOutcome{.index = index};
}

/// The machine has finished the batch. kCorruption: the source that this store reported as frozen is not there.
Status Peer::PutMerge(ApplyBatch& batch) {
  if (!batch.merge) return Status::Ok();
  if (batch.merge->role == MergeRole::kNone) {
    batch.writes.Delete(ColumnFamily::kMeta, MergeStateKey(region_id()));
  } else {
    batch.writes.Put(ColumnFamily::kMeta, MergeStateKey(region_id()), EncodeMergeState(*batch.merge));
  }
  if (!batch.absorbed.valid()) return Status::Ok();
  const StateMachine* source = host_.PrepareAbsorb(merge_.attempt, batch.writes);
  if (source == nullptr) {
    return Status(StatusCode::kCorruption, "this store has no frozen replica of region " + ToString(batch.absorbed));
  }
  machine_->Absorb(*source, batch.entries.back().index, batch.record->epoch.version, batch.writes);
  return Status::Ok();
}

/// The batch is in the engine, and record_ is as of its end.
void Peer::AdoptMerge(const ApplyBatch& batch) {
  merge_ = *batch.merge;
  if (batch.absorbed.valid()) host_.OnAbsorbed(batch.absorbed, region_id(), record_.begin, record_.end);
  if (context_.observer != nullptr) context_.observer->OnMerging(region_id(), merge_.role != MergeRole::kNone);
}

/// What a leader knows of reads, expiries and writes in flight does not hold for another range. A frozen region has
/// no leadership at all.
void Peer::RestartLeadership() {
  if (!announced_) return;
  proposals_.RefuseWaiting(Frozen());
  EndLeadership();
}

/// The source's rows are being replaced, and the next entry may absorb them.
bool Peer::AwaitsSource() const {
  return merge_.role == MergeRole::kExpecting && host_.IsInstalling(merge_.attempt.source);
}

}  // namespace orrery
