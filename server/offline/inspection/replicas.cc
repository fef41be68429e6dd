#include "server/offline/inspection/replicas.h"

#include <algorithm>

#include "pd/state/pd_machine.h"
#include "raft/core/codec.h"
#include "raft/kv/data_machine.h"
#include "raft/region/region_keys.h"
#include "runtime/base/probe.h"
#include "storage/dropped_ranges.h"
#include "storage/for_each_row.h"

namespace orrery::inspect {
namespace {

/// Leaves `out` as it is if there is no such record, and returns whether there is one.
template <class T>
Result<bool> ReadGroupRecord(EngineReader& engine, RegionId region, RaftTag tag, Result<T> (*decode)(ByteView),
                             T& out) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, engine.Get(ColumnFamily::kRaft, RaftRecordKey(region, tag)));
  if (!row) return false;
  ORRERY_ASSIGN_OR_RETURN(const ByteView content, DecodeGroupRecord(region, tag, *row));
  ORRERY_ASSIGN_OR_RETURN(out, decode(content));
  return true;
}

Status ReadGroupRecords(EngineReader& engine, Replica& replica) {
  const RegionId id = replica.id;
  ORRERY_ASSIGN_OR_RETURN(const bool has_region,
                          ReadGroupRecord(engine, id, RaftTag::kRegionState, DecodeRegionRecord, replica.record));
  if (!has_region) return Status(StatusCode::kCorruption, "its region record is missing");
  ORRERY_ASSIGN_OR_RETURN(const bool has_log,
                          ReadGroupRecord(engine, id, RaftTag::kLogState, DecodeLogState, replica.log));
  if (!has_log) return Status(StatusCode::kCorruption, "its log state is missing");
  ORRERY_RETURN_IF_ERROR(
      ReadGroupRecord(engine, id, RaftTag::kHardState, raft::DecodeHardState, replica.hard_state).status());
  return ReadGroupRecord(engine, id, RaftTag::kApplyState, DecodeApplyRecord, replica.applied).status();
}

Status ReadLogEnd(EngineReader& engine, Replica& replica) {
  replica.last_index = replica.log.base;
  replica.last_term = replica.log.base_term;
  const auto row =
      engine.NewIterator({ColumnFamily::kRaft, RaftEntryKey(replica.id, LogIndex()), RaftRegionEnd(replica.id)});
  row->SeekToLast();
  if (!row->Valid()) return row->status();
  ORRERY_ASSIGN_OR_RETURN(const RaftKey key, DecodeRaftKey(row->key()));
  ORRERY_ASSIGN_OR_RETURN(const StoredEntry entry, DecodeEntry(replica.id, key.index, row->value()));
  replica.last_index = key.index;
  replica.last_term = entry.term;
  return Status::Ok();
}

Status ReadReplica(EngineReader& engine, Replica& replica) {
  ORRERY_RETURN_IF_ERROR(ReadGroupRecords(engine, replica));
  for (const raft::Member& member : replica.record.conf.members) {
    ORRERY_ASSIGN_OR_RETURN(PeerAddress address, DecodePeerAddress(member.context.view()));
    replica.members.push_back({.peer = member.peer, .role = member.role, .address = std::move(address)});
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> merge,
                          engine.Get(ColumnFamily::kMeta, MachineKey(replica.id, "~merge")));
  if (merge) {
    ORRERY_ASSIGN_OR_RETURN(replica.merge, DecodeMergeState(*merge));
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> fences,
                          engine.Get(ColumnFamily::kMeta, MachineKey(replica.id, "f")));
  if (fences && replica.id != kPdRegion) {
    ORRERY_ASSIGN_OR_RETURN(const Fences decoded, Fences::Decode(*fences));
    replica.fences = decoded.jobs();
  }
  return ReadLogEnd(engine, replica);
}

bool Replaces(const PendingImport& import, const Replica& replica) {
  const KeyRange machine = MachineRows(replica.id);
  const bool has_rows = replica.id != kPdRegion && !replica.members.empty();
  return std::ranges::any_of(import.files, [&](const PendingImport::File& file) {
    const KeyRange& range = file.range;
    if (range.family == ColumnFamily::kMeta) return RangesOverlap(range.begin, range.end, machine.begin, machine.end);
    return has_rows && RangesOverlap(range.begin, range.end, replica.record.begin, replica.record.end);
  });
}

ReplicaState StateOf(const Replica& replica, const StoreReplicas& store) {
  if (!replica.damage.ok()) return ReplicaState::kDamaged;
  const auto tombstone = store.tombstones.find(replica.id);
  if (tombstone != store.tombstones.end() && tombstone->second.peer == Tombstone::kMerged) return ReplicaState::kMerged;
  if (std::ranges::any_of(store.imports, [&](const PendingImport& import) { return Replaces(import, replica); })) {
    return ReplicaState::kInstalling;
  }
  return replica.members.empty() ? ReplicaState::kEmpty : ReplicaState::kNormal;
}

Status ReadTombstones(EngineReader& engine, StoreReplicas& store) {
  const KeyRange rows{ColumnFamily::kMeta, TombstoneKey(RegionId()), TombstoneKey(RegionId(UINT64_MAX))};
  return ForEachRow(engine, rows, [&](ByteView key, ByteView value) {
    Decoder name(key.substr(rows.begin.size() - sizeof(uint64_t)));
    const RegionId region(name.BigEndian64());
    ORRERY_RETURN_IF_ERROR(name.Finish("the key of a tombstone"));
    ORRERY_ASSIGN_OR_RETURN(store.tombstones[region], DecodeTombstone(value));
    return Status::Ok();
  });
}

Status ReadImports(EngineReader& engine, StoreReplicas& store) {
  const KeyRange rows{ColumnFamily::kMeta, Bytes(kImportPrefix), Bytes(kImportEnd)};
  return ForEachRow(engine, rows, [&](ByteView key, ByteView value) {
    if (key.starts_with(kDropPrefix)) return Status::Ok();  // The engine hides its rows.
    ORRERY_ASSIGN_OR_RETURN(store.imports.emplace_back(), DecodePendingImport(value));
    return Status::Ok();
  });
}

}  // namespace

Result<const Replica*> StoreReplicas::Find(RegionId region) const {
  const auto found = std::ranges::find(replicas, region, &Replica::id);
  if (found != replicas.end()) {
    ORRERY_RETURN_IF_ERROR(found->damage);
    return &*found;
  }
  std::string message = "this store has no replica of region " + ToString(region);
  if (const auto tombstone = tombstones.find(region); tombstone != tombstones.end()) {
    message += tombstone->second.peer == Tombstone::kMerged ? ": the region was merged away" : ": it was removed";
  }
  return Status(StatusCode::kNotFound, message);
}

Status StoreReplicas::FirstDamage() const {
  for (const Replica& replica : replicas) ORRERY_RETURN_IF_ERROR(replica.damage);
  return Status::Ok();
}

Result<StoreReplicas> ReadReplicas(EngineReader& engine) {
  StoreReplicas store;
  ORRERY_RETURN_IF_ERROR(ReadTombstones(engine, store));
  ORRERY_RETURN_IF_ERROR(ReadImports(engine, store));
  const auto row = engine.NewIterator({ColumnFamily::kRaft, {}, {}});
  for (row->SeekToFirst(); row->Valid(); row->Seek(RaftRegionEnd(store.replicas.back().id))) {
    ORRERY_ASSIGN_OR_RETURN(const RaftKey key, DecodeRaftKey(row->key()));
    Replica replica{.id = key.region};
    replica.damage = ReadReplica(engine, replica).Wrap("region " + ToString(replica.id));
    replica.state = StateOf(replica, store);
    store.replicas.push_back(std::move(replica));
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  std::ranges::stable_sort(store.replicas, {}, [](const Replica& replica) {
    return std::pair(replica.id != kPdRegion, ByteView(replica.record.begin));
  });
  return store;
}

Result<RegionTimes> ReadRegionTimes(EngineReader& engine, RegionId region) {
  NoProbes probes;
  DataMachine machine(region, probes);
  ORRERY_RETURN_IF_ERROR(machine.Load(engine).Wrap("region " + ToString(region)));
  return RegionTimes{.clock_ms = machine.memory().clock_ms(), .garbage = machine.garbage()};
}

Result<PdState> ReadPdState(EngineReader& engine) {
  PdMachine machine;
  ORRERY_RETURN_IF_ERROR(machine.Load(engine).Wrap("region " + ToString(kPdRegion)));
  return machine.state();
}

}  // namespace orrery::inspect
