#include "server/offline/recovery/found_pieces.h"

#include <algorithm>

#include "raft/kv/data_machine.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/envelope.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "server/offline/recovery/clean_up.h"
#include "server/offline/recovery/log_replay.h"
#include "storage/store_directory.h"

namespace orrery::recovery {
namespace {

constexpr TunableSize kReplayBatchBytes("size.recovery.replay_bytes", size_t{1} << 20);

raft::Member VoterOn(PeerId peer, const StoreLife& life, const std::string& address) {
  return {.peer = peer, .context = raft::Payload(EncodePeerAddress({.life = life, .address = address}))};
}

/// Removes what a group whose id stays has left here. Its tombstone would refuse the new peers, whose ids begin again.
void EraseGroup(LogStore& logs, RegionId region, WriteBatch& batch) {
  if (logs.Find(region) != nullptr) logs.Destroy(batch, region);
  const KeyRange rows = MachineRows(region);
  batch.DeleteRange(rows.family, rows.begin, rows.end);
  batch.Delete(ColumnFamily::kMeta, TombstoneKey(region));
}

bool IsFounded(LogStore& logs, const Region& region) {
  const GroupLog* log = logs.Find(region.id);
  if (log == nullptr) return false;
  const Result<RegionRecord> record = DecodeRegionRecord(log->Record(GroupRecord::kRegionState));
  return record.ok() && record->epoch == region.epoch;
}

/// Writes only rows of data, and leaves the source's own state as it was. Entries are plain puts and deletes, so a
/// replay that starts over after a crash ends with the same rows.
Status ReplayRows(StoreDirectory& directory, Probes& probes, std::span<const Piece* const> pieces,
                  DataMachine& machine) {
  WriteBatch rows;
  const auto keep_rows = [&](const WriteBatch::Change& change) {
    const auto holds = [&](const Piece* piece) { return piece->region.Contains(change.key); };
    if (change.family == ColumnFamily::kMeta || std::ranges::none_of(pieces, holds)) return;
    if (change.kind == WriteBatch::Kind::kPut) return rows.Put(change.family, change.key, change.value);
    rows.Delete(change.family, change.key);
  };
  const auto apply = [&](const LogPosition& at, ByteView command) {
    ORRERY_PROBE(probes, "recovery.apply.command_replayed");
    WriteBatch changes;
    ORRERY_RETURN_IF_ERROR(machine.Apply(at, command, changes).status());
    machine.FinishBatch(at.index, changes);
    changes.ForEach(keep_rows);
    if (!kReplayBatchBytes.ReachedBy(rows.size_bytes())) return Status::Ok();
    return directory.committer().Commit(std::exchange(rows, WriteBatch()), Durability::kBuffered);
  };
  const auto absorb = [&](RegionId region, LogIndex index, uint64_t version) {
    ORRERY_PROBE(probes, "recovery.apply.absorb_replayed");
    DataMachine source(region, probes);
    ORRERY_RETURN_IF_ERROR(source.Load(directory.engine()));
    WriteBatch unused;
    machine.Absorb(source, index, version, unused);
    return Status::Ok();
  };
  const auto drop = [&](const KeySpan& keys) { return ClearRange(directory.engine(), keys.begin, keys.end); };
  ORRERY_RETURN_IF_ERROR(machine.Load(directory.engine()));
  const ReplayListener listener{.on_command = apply, .on_absorb = absorb, .on_unsealed = drop};
  ORRERY_ASSIGN_OR_RETURN(const Replica replica, ReplayLog(directory, pieces.front()->source, listener));
  if (replica.parts.size() > 1) ORRERY_PROBE(probes, "recovery.apply.split_replayed");
  if (replica.last_index > replica.commit) ORRERY_PROBE(probes, "recovery.apply.beyond_commit");
  return rows.empty() ? Status::Ok() : directory.committer().Commit(rows, Durability::kBuffered);
}

}  // namespace

Status FoundPieces(StoreDirectory& directory, Probes& probes, std::span<const Piece* const> pieces,
                   Timestamp removal_point) {
  ORRERY_ASSERT(!pieces.empty());
  for (const Piece* piece : pieces) {
    ORRERY_ASSERT(piece->source == pieces.front()->source);
    ORRERY_ASSERT(piece->store() == directory.ident().store);
  }
  const Piece& first = *pieces.front();
  LogStore& logs = directory.logs();
  if (IsFounded(logs, first.region)) return Status::Ok();
  DataMachine machine(first.source, probes);
  if (first.source.valid()) {
    if (logs.Find(first.source) == nullptr) {
      return Status(StatusCode::kCorruption, "the replica of region " + ToString(first.source) + " is missing");
    }
    ORRERY_RETURN_IF_ERROR(ReplayRows(directory, probes, pieces, machine));
  }
  // Old transactions must not lock here again what the rest of the cluster has forgotten.
  WriteBatch unused;
  ORRERY_RETURN_IF_ERROR(
      machine.Apply({.index = first.last_index}, EncodeGarbage({.safe = removal_point}), unused).status());
  WriteBatch batch;
  for (const Piece* piece : pieces) {
    const Region& region = piece->region;
    const RegionMember& voter = region.members.front();
    EraseGroup(logs, region.id, batch);
    machine.Split(region, batch);
    PutFounder(batch, logs.Create(batch, region.id, raft::kBootstrapIndex, raft::kBootstrapTerm),
               {.self = voter.peer,
                .epoch = region.epoch,
                .begin = region.begin,
                .end = region.end,
                .conf = {.members = {VoterOn(voter.peer, voter.life, piece->address)}}});
  }
  return directory.committer().Commit(batch, Durability::kBuffered);
}

Status ReplacePd(StoreDirectory& directory, const Plan& plan, const PdRows& rows) {
  WriteBatch batch;
  EraseGroup(directory.logs(), kPdRegion, batch);
  const Region region = PdRegion();
  RegionRecord record{.epoch = region.epoch, .begin = region.begin, .end = region.end};
  for (const GroupMember& member : plan.pd.members) {
    record.conf.members.push_back(VoterOn(member.peer, member.life, member.address));
    if (member.life.store == directory.ident().store) record.self = member.peer;
  }
  if (record.self.valid()) {
    for (const auto& [name, value] : rows) batch.Put(ColumnFamily::kMeta, MachineKey(kPdRegion, name), value);
    // As PutFounder, but behind the old log: rows may name its indexes.
    GroupStorage storage(directory.logs().Create(batch, kPdRegion, plan.pd.index, raft::kBootstrapTerm));
    storage.PutRegion(batch, record);
    storage.PutApplied(batch, {.applied = plan.pd.index, .term = raft::kBootstrapTerm});
    raft::Ready ready;
    ready.hard_state = raft::HardState{.term = raft::kBootstrapTerm, .commit = plan.pd.index};
    storage.Put(batch, ready);
  }
  return directory.committer().Commit(batch, Durability::kBuffered);
}

}  // namespace orrery::recovery
