#pragma once

#include "storage/rocks/rocks_log.h"

namespace orrery {

struct RocksCore;

/// RocksDB's write-ahead log, which an engine uses until it has a journal. RocksDB replays it, limits its size and
/// holds all of its rows, so several methods have nothing to do. Internal; owned by RocksCore.
class RocksWal final : public RocksLog {
 public:
  explicit RocksWal(RocksCore& core) : core_(core) {}

  uint64_t storage_format() const override;
  bool AllowsRangeDeletion(ColumnFamily /*family*/) const override { return true; }
  void StartKeeper() override {}
  Status FinishRecovery() override { return Status::Ok(); }
  rocksdb::Status Apply(const WriteBatch& batch) override;
  void NoteIngested(const PendingImport& /*import*/) override {}
  Status Sync(Lane lane) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) override;
  Status Empty(bool is_routine) override;
  Status EndReplay() override { return Empty(false); }
  bool has_garbage() const override { return false; }
  void AddFigures(std::vector<EngineFigure>& /*figures*/) const override {}

  /// Precedes every write into RocksDB, also one that is not `logged`. Starts a flush, and with it a new log, if the
  /// write might replace several write buffers. Incomplete if writes are stalled. Inside RocksDB, by its only writer.
  rocksdb::Status PrepareWrite(bool logged);

 private:
  /// Starts the flush of a nearly full write buffer, if there are more than `tolerated` of them.
  rocksdb::Status FlushFullBuffer(int tolerated);

  RocksCore& core_;
  bool is_empty_ = false;  ///< True if the newest log is known to hold no record.
};

}  // namespace orrery
