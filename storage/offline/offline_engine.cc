#include "storage/offline/offline_engine.h"

#include <algorithm>
#include <utility>

#include "runtime/disk.h"
#include "storage/dropped_ranges.h"
#include "storage/for_each_row.h"
#include "storage/key_codec.h"
#include "storage/offline/read_only_db.h"
#include "storage/offline/read_only_env.h"
#include "storage/rocks/manifest.h"
#include "storage/rocks/rocks_core.h"
#include "storage/rocks/rocks_options.h"
#include "storage/wal/synced_sizes.h"
#include "storage/wal/wal_check.h"

namespace orrery::offline {
namespace {

class OfflineIterator final : public EngineIterator {
 public:
  OfflineIterator(std::shared_ptr<const ReadOnlyDb> db, KeyRange range)
      : db_(std::move(db)), range_(std::move(range)), lower_(ToSlice(range_.begin)), upper_(ToSlice(range_.end)) {
    rocksdb::ReadOptions read = WalkOptions();
    read.iterate_lower_bound = &lower_;
    if (!range_.end.empty()) read.iterate_upper_bound = &upper_;
    rocksdb::ColumnFamilyHandle* const family = db_->Handle(range_.family);
    rows_.reset(db_->db().NewIterator(read, family));
    if (db_->overlay_changes(range_.family) > 0)
      rows_.reset(db_->overlay().NewIteratorWithBase(family, rows_.release()));
  }

  // The overlay knows no bounds.
  void SeekToFirst() override { rows_->Seek(lower_); }
  void SeekToLast() override {
    if (range_.end.empty()) return rows_->SeekToLast();
    rows_->SeekForPrev(upper_);
    if (rows_->Valid() && rows_->key() == upper_) rows_->Prev();
  }
  void Seek(ByteView key) override { rows_->Seek(ToSlice(std::max<ByteView>(key, range_.begin))); }
  void SeekForPrev(ByteView key) override { IsBeforeEnd(key) ? rows_->SeekForPrev(ToSlice(key)) : SeekToLast(); }
  void Next() override { rows_->Next(); }
  void Prev() override { rows_->Prev(); }
  bool Valid() const override { return rows_->Valid() && key() >= range_.begin && IsBeforeEnd(key()); }
  ByteView key() const override { return ToView(rows_->key()); }
  ByteView value() const override { return ToView(rows_->value()); }
  Status status() const override { return ReadFailure(rows_->status()); }

 private:
  bool IsBeforeEnd(ByteView key) const { return range_.end.empty() || key < range_.end; }

  const std::shared_ptr<const ReadOnlyDb> db_;
  const KeyRange range_;
  const rocksdb::Slice lower_;
  const rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> rows_;
};

}  // namespace

Status CheckLogsBeforeOpen(Disk& disk) {
  WalCheckReport report;
  ORRERY_RETURN_IF_ERROR(CheckWalFolder(disk, kEngineFolder, &report));
  if (report.files > 0) return CheckSyncedSizes(disk, kEngineFolder);
  return Status(StatusCode::kCorruption, std::string(kEngineFolder) + "/*.log: the write-ahead log is missing");
}

Result<OfflineEngine> OfflineEngine::Open(Disk& disk, const StoredPath& directory) {
  ORRERY_RETURN_IF_ERROR(CheckManifest(disk).status());
  ORRERY_RETURN_IF_ERROR(CheckLogsBeforeOpen(disk));
  ORRERY_ASSIGN_OR_RETURN(const auto reader, journal::Reader::Open(disk, kEngineFolder));
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<ReadOnlyDb> db, ReadOnlyDb::Open(directory, ReadOnlyDb::Depth::kRows));
  if (reader != nullptr) ORRERY_RETURN_IF_ERROR(db->Replay(*reader));
  OfflineEngine engine(std::move(db));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t format, engine.ReadNumber(kFormatKey));
  ORRERY_RETURN_IF_ERROR(journal::CheckStorageFormat(kEngineFolder, format, reader != nullptr));
  ORRERY_ASSIGN_OR_RETURN(engine.boots_, engine.ReadNumber(kBootKey));
  ORRERY_RETURN_IF_ERROR(engine.ReadDrops());
  return engine;
}

Status OfflineEngine::ReadDrops() {
  std::vector<KeyRange> dropped;
  const KeyRange records{ColumnFamily::kMeta, Bytes(kDropPrefix), Bytes(kDropPrefix) + '\xff'};
  ORRERY_RETURN_IF_ERROR(ForEachRow(*this, records, [&](ByteView, ByteView value) -> Status {
    ORRERY_ASSIGN_OR_RETURN(const PendingImport record, DecodePendingImport(value));
    ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyRange> ranges, RangesOfDrop(record));
    dropped.insert(dropped.end(), ranges.begin(), ranges.end());
    return Status::Ok();
  }));
  dropped_ = std::make_shared<const DroppedRanges>(dropped);
  return Status::Ok();
}

/// An engine that was ever complete has both of its numbers.
Result<uint64_t> OfflineEngine::ReadNumber(ByteView key) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, Get(ColumnFamily::kMeta, key));
  const std::string what = "engine record " + std::string(key);
  if (!value) {
    return Status(StatusCode::kCorruption, what + " is missing: the first write-ahead log (engine/*.log) is truncated");
  }
  Decoder in(*value);
  const uint64_t number = in.Fixed64();
  ORRERY_RETURN_IF_ERROR(in.Finish(what));
  return number;
}

Result<std::optional<Bytes>> OfflineEngine::Get(ColumnFamily family, ByteView key) {
  if (dropped_ != nullptr && dropped_->Contains(family, key)) return std::optional<Bytes>();
  const std::unique_ptr<rocksdb::WBWIIterator> change(db_->overlay().NewIterator(db_->Handle(family)));
  change->Seek(ToSlice(key));
  if (change->Valid() && ToView(change->Entry().key) == key) {
    const rocksdb::WriteEntry entry = change->Entry();
    return entry.type == rocksdb::kPutRecord ? std::optional<Bytes>(ToView(entry.value)) : std::nullopt;
  }
  Bytes value;
  const rocksdb::Status status = db_->db().Get(rocksdb::ReadOptions(), db_->Handle(family), ToSlice(key), &value);
  if (status.IsNotFound()) return std::optional<Bytes>();
  ORRERY_RETURN_IF_ERROR(ReadFailure(status));
  return std::optional<Bytes>(std::move(value));
}

std::optional<Result<std::optional<Bytes>>> OfflineEngine::TryGet(ColumnFamily family, ByteView key) {
  return Get(family, key);
}

std::unique_ptr<EngineIterator> OfflineEngine::NewIterator(const KeyRange& range) {
  return NewIteratorAround(dropped_.get(), range,
                           [db = db_](const KeyRange& part) { return std::make_unique<OfflineIterator>(db, part); });
}

Status OfflineEngine::ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) {
  const std::unique_ptr<EngineIterator> rows = NewIterator(range);
  rows->SeekToFirst();
  while (rows->Valid() && visit(rows->key(), rows->value())) rows->Next();
  return rows->status();
}

uint64_t OfflineEngine::last_sequence() const {
  return db_->db().GetLatestSequenceNumber();
}

uint64_t OfflineEngine::UnflushedChanges(ColumnFamily family) const {
  uint64_t changes = 0;
  const bool known =
      db_->db().GetIntProperty(db_->Handle(family), rocksdb::DB::Properties::kNumEntriesActiveMemTable, &changes);
  ORRERY_ASSERT(known);
  return changes + db_->overlay_changes(family);
}

}  // namespace orrery::offline
