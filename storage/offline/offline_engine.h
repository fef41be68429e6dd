#pragma once

#include <memory>
#include <string>

#include "storage/engine.h"
#include "storage/offline/stored_path.h"

namespace orrery {
class Disk;
}

namespace orrery::offline {

class ReadOnlyDb;

/// What an engine checks before it lets RocksDB recover: the write-ahead log is there and intact as far as it was
/// synced (wal_check.h). `disk` is the data directory. Holds the whole log in memory meanwhile. kCorruption names the
/// file; kIoError.
Status CheckLogsBeforeOpen(Disk& disk);

/// The rows of a stopped engine as its next start would find them, those that only its logs hold included.
/// Unlike a start, it does not complete pending imports (pending_import.h). It keeps the rows of the log in memory, and
/// little else. Nothing suspends, and no error ends the process. Copies share one open engine, which lives as long as
/// any copy or iterator.
class OfflineEngine final : public EngineSnapshot {
 public:
  /// `disk` is `directory`, a data directory. kCorruption; kVersionMismatch: a later storage format; kIoError.
  static Result<OfflineEngine> Open(Disk& disk, const StoredPath& directory);

  /// Reads fail with kCorruption or kIoError.
  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override;
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override;
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) override;

  /// RocksDB's number of the last change.
  uint64_t last_sequence() const;
  /// How often the engine was opened for writing.
  uint64_t boots() const { return boots_; }
  /// Changes of a family that the next start replays.
  uint64_t UnflushedChanges(ColumnFamily family) const;

 private:
  explicit OfflineEngine(std::shared_ptr<const ReadOnlyDb> db) : db_(std::move(db)) {}

  Result<uint64_t> ReadNumber(ByteView key);

  std::shared_ptr<const ReadOnlyDb> db_;
  uint64_t boots_ = 0;
};

}  // namespace orrery::offline
