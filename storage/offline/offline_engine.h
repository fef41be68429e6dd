#pragma once

#include <memory>
#include <string>

#include "storage/engine.h"
#include "storage/offline/stored_path.h"

namespace orrery {
class Disk;
class DroppedRanges;
}  // namespace orrery

namespace orrery::offline {

class ReadOnlyDb;

/// Checks, as an engine does before RocksDB recovers, that the write-ahead log exists and is intact as far as it was
/// synced (wal_check.h). `disk` is the data directory. Reads the whole log into memory. kCorruption names the file;
/// kIoError.
Status CheckLogsBeforeOpen(Disk& disk);

/// Reads the rows of a stopped engine as its next start would find them, including those that only its logs hold.
/// Unlike a start, it does not complete pending imports (pending_import.h). It keeps the rows of the log in memory, and
/// little else. Nothing suspends, and no error ends the process. Copies share one open engine, which lives as long as
/// any copy or iterator.
class OfflineEngine final : public EngineSnapshot {
 public:
  /// `disk` and `directory` must be the same data directory. Fails with kCorruption, kIoError, or kVersionMismatch for
  /// a later storage format.
  static Result<OfflineEngine> Open(Disk& disk, const StoredPath& directory);

  /// Reads fail with kCorruption or kIoError.
  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override;
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override;
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) override;

  /// RocksDB's sequence number of the last change.
  uint64_t last_sequence() const;
  /// How often the engine was opened for writing.
  uint64_t boots() const { return boots_; }
  /// The number of changes to `family` that the next start would replay from the logs.
  uint64_t UnflushedChanges(ColumnFamily family) const;

 private:
  explicit OfflineEngine(std::shared_ptr<const ReadOnlyDb> db) : db_(std::move(db)) {}

  Result<uint64_t> ReadNumber(ByteView key);
  Status ReadDrops();

  std::shared_ptr<const ReadOnlyDb> db_;
  std::shared_ptr<const DroppedRanges> dropped_;  ///< Null only while it is being opened.
  uint64_t boots_ = 0;
};

}  // namespace orrery::offline
