#include "storage/blocking_reader.h"

#include "storage/rocks/rocks_engine_impl.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/table_summary.h"

namespace orrery {
namespace {

const RocksSnapshot& RocksSnapshotOf(const EngineSnapshot& snapshot) {
  const auto* const rocks = dynamic_cast<const RocksSnapshot*>(&snapshot);
  ORRERY_ASSERT_THAT(rocks != nullptr, "a snapshot of another engine");
  return *rocks;
}

/// RocksDB's own iterator within bounds.
class BlockingIterator final : public EngineIterator {
 public:
  BlockingIterator(RocksCore& core, const rocksdb::Snapshot* snapshot, const KeyRange& range, rocksdb::ReadOptions read)
      : core_(core), range_(range), lower_(ToSlice(range_.begin)), upper_(ToSlice(range_.end)) {
    read.snapshot = snapshot;
    if (!range_.begin.empty()) read.iterate_lower_bound = &lower_;
    if (!range_.end.empty()) read.iterate_upper_bound = &upper_;
    rows_.reset(core_.db->NewIterator(read, core_.Handle(range_.family)));
    ++core_.open_iterators;
  }
  ~BlockingIterator() override {
    rows_.reset();
    --core_.open_iterators;
  }

  void SeekToFirst() override { Moved(&rocksdb::Iterator::SeekToFirst); }
  void SeekToLast() override { Moved(&rocksdb::Iterator::SeekToLast); }
  void Seek(ByteView key) override {
    if (key < range_.begin) return SeekToFirst();
    rows_->Seek(ToSlice(key));
    NoteStatus();
  }
  void SeekForPrev(ByteView key) override {
    if (!range_.end.empty() && key >= range_.end) return SeekToLast();
    rows_->SeekForPrev(ToSlice(key));
    NoteStatus();
  }
  void Next() override {
    ORRERY_ASSERT(Valid());
    Moved(&rocksdb::Iterator::Next);
  }
  void Prev() override {
    ORRERY_ASSERT(Valid());
    Moved(&rocksdb::Iterator::Prev);
  }
  bool Valid() const override { return status_.ok() && rows_->Valid(); }
  ByteView key() const override { return ToView(rows_->key()); }
  ByteView value() const override { return ToView(rows_->value()); }
  Status status() const override { return status_; }

 private:
  void Moved(void (rocksdb::Iterator::*move)()) {
    (rows_.get()->*move)();
    NoteStatus();
  }
  /// An error is the end of the walk: RocksDB's iterators may leave rows out behind one.
  void NoteStatus() {
    if (!rows_->Valid() && status_.ok()) status_ = core_.ReadStatus(rows_->status());
  }

  RocksCore& core_;
  const KeyRange range_;
  const rocksdb::Slice lower_;
  const rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> rows_;
  Status status_;
};

}  // namespace

BlockingReader::BlockingReader(const EngineSnapshot& snapshot)
    : core_(RocksSnapshotOf(snapshot).core()),
      snapshot_(RocksSnapshotOf(snapshot).pinned()),
      dropped_(RocksSnapshotOf(snapshot).dropped()) {}

Result<std::optional<Bytes>> BlockingReader::Get(ColumnFamily family, ByteView key) {
  if (dropped_ != nullptr && dropped_->Contains(family, key)) return std::optional<Bytes>();
  rocksdb::ReadOptions read;
  read.snapshot = snapshot_;
  rocksdb::PinnableSlice pinned;
  const rocksdb::Status status = core_.db->Get(read, core_.Handle(family), ToSlice(key), &pinned);
  if (status.ok()) return std::optional<Bytes>(std::in_place, pinned.data(), pinned.size());
  if (status.IsNotFound()) return std::optional<Bytes>();
  return core_.ReadStatus(status);
}

std::optional<Result<std::optional<Bytes>>> BlockingReader::TryGet(ColumnFamily family, ByteView key) {
  return Get(family, key);
}

std::unique_ptr<EngineIterator> BlockingReader::NewIterator(const KeyRange& range) {
  return NewIteratorAround(dropped_, range, [this](const KeyRange& part) {
    return std::make_unique<BlockingIterator>(core_, snapshot_, part, WalkOptions());
  });
}

std::unique_ptr<EngineIterator> BlockingReader::NewRecentScan(const KeyRange& range, uint64_t after) {
  rocksdb::ReadOptions read = WalkOptions();
  read.table_filter = [after](const rocksdb::TableProperties& table) {
    return NewestIn(table.user_collected_properties) > after;
  };
  return NewIteratorAround(dropped_, range, [this, read](const KeyRange& part) {
    return std::make_unique<BlockingIterator>(core_, snapshot_, part, read);
  });
}

Status BlockingReader::ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) {
  const std::unique_ptr<EngineIterator> rows = NewIterator(range);
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    if (!visit(rows->key(), rows->value())) return Status::Ok();
  }
  return rows->status();
}

}  // namespace orrery
