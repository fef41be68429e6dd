#include "raft/region/store/replica_removals.h"

#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "storage/snapshot_chunk.h"

namespace orrery {
namespace {

constexpr uint8_t kTombstoneFormat = 1;

/// Replaces the rows by nothing, crash-safely, and writes `final_batch` with it. Suspends.
Status ReplaceByNothing(Engine& engine, RegionId region, const std::vector<KeyRange>& rows,
                        const WriteBatch& final_batch) {
  Bytes name = "clear/";
  Encoder(name).BigEndian64(region.value());
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RangeImport> import, engine.BeginImport(name, rows));
  ORRERY_RETURN_IF_ERROR(import->AddChunk(SnapshotChunkBuilder(0, 0).Finish(true)));
  return import->Finish(final_batch);
}

}  // namespace

Bytes EncodeTombstone(const Tombstone& tombstone) {
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(kTombstoneFormat).Varint(tombstone.peer.value()).Fixed8(tombstone.clearing ? 1 : 0);
  if (tombstone.clearing) encoder.LengthPrefixed(tombstone.begin).LengthPrefixed(tombstone.end);
  return bytes;
}

Result<Tombstone> DecodeTombstone(ByteView bytes) {
  Decoder decoder(bytes);
  if (decoder.Fixed8() != kTombstoneFormat) {
    return Status(StatusCode::kVersionMismatch, "tombstone of a replica has an unknown format");
  }
  Tombstone tombstone;
  tombstone.peer = PeerId(decoder.Varint());
  tombstone.clearing = decoder.Fixed8() != 0;
  if (tombstone.clearing) {
    tombstone.begin = Bytes(decoder.LengthPrefixed());
    tombstone.end = Bytes(decoder.LengthPrefixed());
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("tombstone"));
  return tombstone;
}

Status ReplicaRemovals::Load() {
  const KeyRange range{
      .family = ColumnFamily::kMeta, .begin = TombstoneKey(RegionId(0)), .end = TombstoneKey(RegionId(UINT64_MAX))};
  const size_t prefix = range.begin.size() - sizeof(uint64_t);
  const std::unique_ptr<EngineIterator> row = parts_.engine.NewIterator(range);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    Decoder key(row->key().substr(prefix));
    const RegionId region(key.BigEndian64());
    ORRERY_ASSIGN_OR_RETURN(tombstones_[region], DecodeTombstone(row->value()));
  }
  return row->status();
}

bool ReplicaRemovals::WasMerged(RegionId region) const {
  const auto found = tombstones_.find(region);
  return found != tombstones_.end() && found->second.peer == Tombstone::kMerged;
}

void ReplicaRemovals::Remove(RegionId region, const Tombstone& tombstone) {
  WriteBatch batch;
  batch.Put(ColumnFamily::kMeta, TombstoneKey(region), EncodeTombstone(tombstone));
  parts_.logs.Destroy(batch, region);
  // A snapshot that was accepted may have claimed more than the replica held.
  ranges_.Remove(region);
  if (tombstone.clearing) ranges_.Set(region, tombstone.begin, tombstone.end);
  tombstones_[region] = tombstone;
  leaving_.insert(region);
  helpers_.Run(FiberName("destroy", region.value()), [this, region, tombstone, batch] {
    if (!parts_.committer.Commit(batch, Durability::kSync).ok()) return;
    if (tombstone.clearing) return ClearRows(region, tombstone);
    leaving_.erase(region);
    wake_();
  });
}

void ReplicaRemovals::ClearRows(RegionId region, const Tombstone& tombstone) {
  leaving_.insert(region);
  ranges_.Set(region, tombstone.begin, tombstone.end);
  helpers_.Run(FiberName("clear", region.value()), [this, region, tombstone] {
    const Tombstone cleared{.peer = tombstone.peer};
    WriteBatch final_batch;
    final_batch.Put(ColumnFamily::kMeta, TombstoneKey(region), EncodeTombstone(cleared));
    const Status done =
        ReplaceByNothing(parts_.engine, region, AllRows(region, tombstone.begin, tombstone.end), final_batch);
    if (!done.ok()) return parts_.runtime.process.Exit(done.Wrap("clearing region " + ToString(region)));
    tombstones_[region] = cleared;
    leaving_.erase(region);
    ranges_.Remove(region);
    wake_();
  });
}

}  // namespace orrery
