#pragma once

#include <rocksdb/status.h>

#include <cstdint>
#include <vector>

#include "runtime/offload.h"
#include "storage/engine.h"
#include "storage/pending_import.h"

namespace orrery {

/// The log that makes the batches of an open engine durable: RocksDB's own (rocks_wal.h), or the journal
/// (rocks_journal.h). When a function returns an error, it has already stopped the store, unless it says otherwise.
/// Internal; owned by RocksCore, and used on its event loop or by the job that opens the engine.
class RocksLog {
 public:
  virtual ~RocksLog() = default;

  /// The value of kFormatKey in an engine that uses this log.
  virtual uint64_t storage_format() const = 0;
  /// Whether a batch may delete a range of `family`.
  virtual bool AllowsRangeDeletion(ColumnFamily family) const = 0;

  /// Starts the background work that keeps the log within its size. Does not suspend.
  virtual void StartKeeper() = 0;
  /// The last step of opening the engine, after imports are recovered. Call it before log rows are read. May suspend.
  virtual Status FinishRecovery() = 0;

  /// Logs the batch and makes it visible. Returns Incomplete if RocksDB or the log is full; the caller stops the store
  /// after any other error. Requires: no range deletions. Call it where RocksDB may be called, as within
  /// RocksCore::Inline. Does not suspend.
  virtual rocksdb::Status Apply(const WriteBatch& batch) = 0;
  /// Records an import, so that a replay does not overwrite it. Call it after its tables are ingested. Does not
  /// suspend.
  virtual void NoteIngested(const PendingImport& import) = 0;
  /// Implements Engine::Sync. Suspends.
  virtual Status Sync(Lane lane) = 0;
  /// Implements EngineReader::ScanNow, with its errors. It includes the rows that only the log holds.
  virtual Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) = 0;
  /// Moves all logged changes into tables. With `is_routine`, a busy journal keeps its recent entries, and as many free
  /// files as were needed since the last call. Suspends.
  virtual Status Empty(bool is_routine) = 0;
  /// Makes everything applied so far durable in tables, so that no recovery replays it. Suspends.
  virtual Status EndReplay() = 0;

  /// Whether the log occupies space that only Empty frees.
  virtual bool has_garbage() const = 0;
  /// Appends the log's part of Engine::Figures. Does not suspend.
  virtual void AddFigures(std::vector<EngineFigure>& figures) const = 0;
};

}  // namespace orrery
