#include "server/offline/recovery/clean_up.h"

#include <algorithm>

#include "raft/region/log/group_storage.h"
#include "raft/region/region_keys.h"
#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "server/offline/recovery/stopped_store.h"
#include "storage/for_each_row.h"
#include "storage/snapshot_chunk.h"
#include "txn/mvcc/records.h"
#include "txn/mvcc/version_key.h"

namespace orrery::recovery {
namespace {

/// Above every peer, and unlike Tombstone::kMerged it claims no merge.
constexpr PeerId kRetiredPeer{UINT64_MAX - 1};
constexpr TunableSize kRemovalBatchBytes("size.recovery.removal_bytes", size_t{1} << 20);

void PutTombstone(RegionId region, PeerId peer, WriteBatch& batch) {
  batch.Put(ColumnFamily::kMeta, TombstoneKey(region), EncodeTombstone({.peer = peer}));
}

void DeleteMachineRows(RegionId region, WriteBatch& batch) {
  const KeyRange rows = MachineRows(region);
  batch.DeleteRange(rows.family, rows.begin, rows.end);
}

Result<RegionRecord> RecordOf(LogStore& logs, RegionId region) {
  ORRERY_ASSERT(logs.Find(region) != nullptr);
  return DecodeRegionRecord(logs.Find(region)->Record(GroupRecord::kRegionState));
}

}  // namespace

/// Imports nothing into the range, unless it is empty already.
Status ClearRange(Engine& engine, ByteView begin, ByteView end) {
  ORRERY_ASSERT(end.empty() || begin < end);
  const std::vector<KeyRange> ranges = ReplicatedRows(begin, end);
  bool has_rows = false;
  for (const KeyRange& range : ranges) {
    const std::unique_ptr<EngineIterator> row = engine.NewIterator(range);
    row->Expect(1);
    row->SeekToFirst();
    ORRERY_RETURN_IF_ERROR(row->status());
    has_rows = has_rows || row->Valid();
  }
  if (!has_rows) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RangeImport> import, engine.BeginImport("recover", ranges));
  ORRERY_RETURN_IF_ERROR(import->AddChunk(SnapshotChunkBuilder(0, 0).Finish(true)));
  return import->Finish(WriteBatch());
}

Status RemoveReplicas(StoreDirectory& directory, const Plan& plan, const std::set<RegionId>& staying) {
  LogStore& logs = directory.logs();
  ORRERY_ASSIGN_OR_RETURN(const Tombstones tombstones, ReadTombstones(directory.engine()));
  for (const RegionId region : logs.Groups()) {
    if (region == kPdRegion || staying.contains(region)) continue;
    ORRERY_ASSIGN_OR_RETURN(const RegionRecord record, RecordOf(logs, region));
    const auto before = tombstones.find(region);
    WriteBatch batch;
    PutTombstone(region, std::max(record.self, before == tombstones.end() ? PeerId() : before->second.peer), batch);
    DeleteMachineRows(region, batch);
    logs.Destroy(batch, region);
    ORRERY_RETURN_IF_ERROR(directory.committer().Commit(batch, Durability::kBuffered));
  }
  WriteBatch batch;
  // The next start would clear these ranges, which may belong to a piece now. ClearOtherRows does that instead.
  for (const auto& [region, tombstone] : tombstones) {
    if (!tombstone.clearing) continue;
    PutTombstone(region, tombstone.peer, batch);
    DeleteMachineRows(region, batch);
  }
  for (const RegionId region : plan.retired) PutTombstone(region, kRetiredPeer, batch);
  // Without a placement driver the region keeps its id and numbers its peers from the start, which a tombstone refuses.
  if (!plan.has_pd()) batch.Delete(ColumnFamily::kMeta, TombstoneKey(kFirstRawRegion));
  return directory.committer().Commit(batch, Durability::kSync);
}

Status ClearOtherRows(StoreDirectory& directory, const std::set<RegionId>& holders) {
  std::map<Bytes, Bytes> held;
  for (const RegionId region : holders) {
    ORRERY_ASSIGN_OR_RETURN(const RegionRecord record, RecordOf(directory.logs(), region));
    if (!record.conf.members.empty()) held[record.begin] = record.end;
  }
  Bytes from;
  for (const auto& [begin, end] : held) {
    if (from < begin) ORRERY_RETURN_IF_ERROR(ClearRange(directory.engine(), from, begin));
    if (end.empty()) return Status::Ok();
    from = end;
  }
  return ClearRange(directory.engine(), from, "");
}

Status RollBackOldLocks(StoreDirectory& directory, const Region& region, Timestamp removal_point,
                        const LockListener& listener) {
  WriteBatch batch;
  const KeyRange locks{ColumnFamily::kLock, region.begin, region.end};
  ORRERY_RETURN_IF_ERROR(ForEachRow(directory.engine(), locks, [&](ByteView key, ByteView value) {
    ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(value));
    if (lock.start > removal_point) return Status::Ok();
    listener(key, lock.start);
    batch.Delete(ColumnFamily::kLock, key);
    if (lock.kind == txn::LockKind::kPut && !lock.value)
      batch.Delete(ColumnFamily::kData, txn::VersionKey(key, lock.start));
    if (!kRemovalBatchBytes.ReachedBy(batch.size_bytes())) return Status::Ok();
    return directory.committer().Commit(std::exchange(batch, WriteBatch()), Durability::kBuffered);
  }));
  return batch.empty() ? Status::Ok() : directory.committer().Commit(batch, Durability::kBuffered);
}

}  // namespace orrery::recovery
