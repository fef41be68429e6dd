#pragma once

#include <memory>
#include <span>
#include <utility>

#include "storage/rocks/rocks_core.h"

namespace orrery {

// Reads of one state, shared by the engine (null snapshot: the newest state) and its snapshots. Internal.
Result<std::optional<Bytes>> RocksGet(RocksCore& core, const rocksdb::Snapshot* snapshot, ColumnFamily family,
                                      ByteView key);
std::optional<Result<std::optional<Bytes>>> RocksTryGet(RocksCore& core, const rocksdb::Snapshot* snapshot,
                                                        ColumnFamily family, ByteView key);
Status RocksScanNow(RocksCore& core, const rocksdb::Snapshot* snapshot, const KeyRange& range,
                    FunctionRef<bool(ByteView, ByteView)> visit);

class RocksSnapshot final : public EngineSnapshot {
 public:
  explicit RocksSnapshot(RocksCore& core);
  ~RocksSnapshot() override;

  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override;
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override;
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) override;
  std::unique_ptr<EngineIterator> NewScan(const KeyRange& range, uint64_t at) override;
  std::unique_ptr<EngineIterator> NewRecentScan(const KeyRange& range, uint64_t after) override;
  Result<SampledRange> Sample(const KeyRange& range) override;
  Result<std::optional<EngineVersion>> GetNewest(ByteView row_key) override;
  const CachedKey* TryGetNewestUnlocked(ByteView row_key) override;
  void CacheLongValue(ByteView row_key, uint64_t at, ByteView value) override {
    core_.caches.newest().RememberLongValue(row_key, at, value);
  }
  void Confine(const std::shared_ptr<const void>& owner, ByteView begin, ByteView end) override {
    reader_.Confine(owner, begin, end);
  }

  RocksCore& core() const { return core_; }
  const rocksdb::Snapshot* pinned() const { return snapshot_; }
  /// The ranges that are empty in this state, whatever pinned() shows there; null if there are none.
  const DroppedRanges* dropped() const { return dropped_.get(); }

 private:
  using TableTest = std::function<bool(const rocksdb::TableProperties&)>;

  bool HasDroppedVersions(ByteView row_key) const;
  std::unique_ptr<EngineIterator> NewIteratorWithout(const KeyRange& range, TableTest is_skipped);

  RocksCore& core_;
  std::shared_ptr<const rocksdb::Snapshot> pin_;
  const rocksdb::Snapshot* const snapshot_ = pin_.get();
  const uint64_t sequence_ = core_.caches.sequence();
  const std::shared_ptr<const DroppedRanges> dropped_ = core_.drops.dropped();
  StateReaders::Reader reader_{core_.drops.readers(), sequence_};
};

class RocksEngine final : public Engine {
 public:
  explicit RocksEngine(std::unique_ptr<RocksCore> core) : core_(std::move(core)) {}

  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override;
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override;
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) override;
  Status Apply(const WriteBatch& batch) override { return core_->Apply(batch); }
  Status Sync() override { return core_->Sync(Lane::kCommit); }
  std::unique_ptr<EngineSnapshot> TakeSnapshot() override;
  Result<std::unique_ptr<RangeImport>> BeginImport(ByteView import_key, std::span<const KeyRange> ranges) override;
  uint64_t ApproximateBytes(const KeyRange& range) override;
  std::vector<EngineFigure> Figures() override;
  Status Flush() override;
  Status StartJournal() override { return core_->journal.Start(); }
  void DeferRows() override { core_->journal.DeferRows(); }
  Status Reveal(const KeyRange& range) override { return core_->journal.Reveal(range); }
  bool HoldsAgedEntries(RegionId region) override { return core_->journal.HoldsAgedEntries(region); }
  Result<std::vector<Bytes>> ReadEntries(RegionId region, LogIndex begin, LogIndex end, size_t bytes_max) override;
  EngineBacklog Backlog() override;
  std::optional<Bytes> Observe(RowObserver* observer) override { return core_->observed.Observe(observer); }
  uint64_t Reclaims() override { return core_->reclaims; }
  DiskReadCounts DiskReads() const override { return core_->read_jobs; }
  Status Compact(FunctionRef<bool(uint64_t)> has_room) override;
  Status Scrub(uint64_t below, FunctionRef<void(uint64_t, uint64_t)> after_file) override;

 private:
  std::unique_ptr<RocksCore> core_;
};

}  // namespace orrery
