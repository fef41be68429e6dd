#include "raft/region/fill.h"

#include <functional>
#include <utility>

#include "raft/region/log/region_command.h"
#include "raft/region/peer.h"
#include "raft/region/region_keys.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "storage/snapshot_chunk.h"

namespace orrery {

Bytes FillMarkKey(RegionId region) {
  return MachineKey(region, "~fill");
}

Result<KeySpan> DecodeFillMark(ByteView value) {
  Decoder decoder(value);
  KeySpan keys{.begin = Bytes(decoder.LengthPrefixed()), .end = Bytes(decoder.LengthPrefixed())};
  ORRERY_RETURN_IF_ERROR(decoder.Finish("mark of a fill"));
  return keys;
}

Result<std::optional<KeySpan>> ReadFillMark(EngineReader& engine, RegionId region) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, engine.Get(ColumnFamily::kMeta, FillMarkKey(region)));
  if (!row) return std::optional<KeySpan>();
  ORRERY_ASSIGN_OR_RETURN(KeySpan keys, DecodeFillMark(*row));
  return std::optional(std::move(keys));
}

bool SealsFill(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kShell) return false;
  const Result<RegionCommand> command = DecodeRegionCommand(entry.payload.view());
  return command.ok() && command->kind == RegionCommandKind::kEndFill && command->index.Next() == entry.index;
}

std::vector<KeyRange> FilledRows(const KeySpan& keys) {
  return {{.family = ColumnFamily::kData, .begin = keys.begin, .end = keys.end},
          {.family = ColumnFamily::kWrite, .begin = keys.begin, .end = keys.end}};
}

Status CheckFillable(EngineReader& state, const KeySpan& keys) {
  for (const KeyRange& range : FilledRows(keys)) {
    const std::unique_ptr<EngineIterator> row = state.NewIterator(range);
    row->Expect(1);
    row->SeekToFirst();
    ORRERY_RETURN_IF_ERROR(row->status());
    if (row->Valid()) return {StatusCode::kAlreadyExists, "the range to be filled has rows"};
  }
  return Status::Ok();
}

Result<LogIndex> Peer::HoldForFill() {
  if (stopped_ || !is_leader()) return NotLeader();
  // One entry is followed by at most one fill, so replicas that have imported after it have the same rows.
  if (proposals_.held() || proposals_.splitting() || raft_->log().last_index() == fill_.held_at) {
    return Status(StatusCode::kBusy, "another change of the region is under way");
  }
  Wake(WakeCause::kRequest);
  proposals_.Hold();
  fill_.held_at = raft_->log().last_index();
  AnnounceCommit();
  return fill_.held_at;
}

void Peer::EndFill(bool seals, ProposeDone done) {
  ORRERY_ASSERT(proposals_.held());
  proposals_.Release({.kind = RegionCommandKind::kEndFill, .index = seals ? fill_.held_at : LogIndex()},
                     std::move(done));
  host_.MarkDirty(*this);
}

/// Only another entry makes the replicas drop unsealed rows, and the one that EndFill has proposed may be refused.
void Peer::TickFill() {
  if (OwesEndOfFill() && !proposals_.any()) ProposeOwn({.kind = RegionCommandKind::kEndFill});
}

bool Peer::OwesEndOfFill() const {
  return is_leader() && raft_->log().last_index() == fill_.held_at;
}

bool Peer::TryImportFill(LogIndex after, const KeySpan& keys, std::vector<std::shared_ptr<RangeImport>> rows) {
  const bool is_at_rest = MayApply() && settled() && !apply_queue_.has_entries() && !fill_.importing;
  if (!is_at_rest || applied_ != after || fill_.unsealed || merge_.role != MergeRole::kNone) return false;
  if (!initialised() || !region_.Covers(keys.begin, keys.end)) return false;
  RunImport([this, keys, rows = std::move(rows)] {
    // Dropping the rows restores the earlier state only if the range was empty.
    if (!CheckFillable(*fill_.before, keys).ok()) return Status::Ok();
    Bytes value;
    Encoder(value).LengthPrefixed(keys.begin).LengthPrefixed(keys.end);
    WriteBatch mark;
    mark.Put(ColumnFamily::kMeta, FillMarkKey(region_id()), value);
    for (const std::shared_ptr<RangeImport>& family : rows) ORRERY_RETURN_IF_ERROR(family->Finish(mark));
    ORRERY_PROBE(context_.runtime.probes, "region.fill.imported");
    fill_.unsealed = keys;
    return Status::Ok();
  });
  return true;
}

void Peer::DropUnsealed() {
  RunImport([this, ranges = FilledRows(fill_.unsealed.value_or(KeySpan()))] {
    const Bytes mark_key = FillMarkKey(region_id());
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RangeImport> nothing, context_.engine.BeginImport(mark_key, ranges));
    ORRERY_RETURN_IF_ERROR(nothing->AddChunk(SnapshotChunkBuilder(0, 0).Finish(true)));
    WriteBatch unmark;
    unmark.Delete(ColumnFamily::kMeta, mark_key);
    ORRERY_RETURN_IF_ERROR(nothing->Finish(unmark));
    ORRERY_PROBE(context_.runtime.probes, "region.fill.dropped");
    fill_.unsealed.reset();
    return Status::Ok();
  });
}

/// The store neither destroys the replica nor installs a snapshot while `work` waits or runs.
void Peer::RunImport(std::function<Status()> work) {
  ORRERY_ASSERT(!fill_.importing && !installing_ && settled());
  if (fill_.before == nullptr) {
    // The state may be sent as a snapshot, which needs the deferred rows.
    if (const Status shown = context_.engine.Reveal(MachineRows(region_id())); !shown.ok()) return StopStore(shown);
    fill_.before = AppliedState();
  }
  fill_.importing = true;
  host_.WantImportRun(*this, [this, work = std::move(work)] {
    const Status status = work();
    if (!status.ok()) return StopStore(status.Wrap("filling region " + ToString(region_id())));
    fill_.importing = false;
    if (!fill_.unsealed) fill_.before.reset();
    applied_waiters_.NotifyAll();
    host_.MarkDirty(*this);
  });
}

Result<ApplyOutcome> Peer::ApplyEndOfFill(ApplyBatch& batch, LogIndex index, const RegionCommand& command) {
  if (command.index.Next() != index) return ApplyOutcome{.code = StatusCode::kConflict, .index = index};
  if (!fill_.unsealed || !batch.entries.empty()) {
    return Status(StatusCode::kCorruption, "an entry seals rows that this replica has not imported");
  }
  ORRERY_PROBE(context_.runtime.probes, "region.fill.sealed");
  batch.writes.Delete(ColumnFamily::kMeta, FillMarkKey(region_id()));
  return ApplyOutcome{.index = index};
}

Status Peer::LoadFill() {
  ORRERY_ASSIGN_OR_RETURN(fill_.unsealed, ReadFillMark(context_.engine, region_id()));
  if (fill_.unsealed) ORRERY_PROBE(context_.runtime.probes, "region.fill.loaded_unsealed");
  fill_.before.reset();
  return Status::Ok();
}

}  // namespace orrery
