#pragma once

#include <rocksdb/env.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>

#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/offload.h"
#include "storage/engine.h"
#include "storage/journal/log_rows.h"
#include "storage/journal/reader.h"
#include "storage/journal/writer.h"
#include "storage/pending_import.h"
#include "storage/rocks/rocks_log.h"

namespace orrery {

struct RocksCore;

/// The journal of an open engine (docs/internals/decisions/0021-journal.md). Once it is active, every batch is appended
/// to it, log rows stay there alone until they are old, and the rest enters RocksDB without a write-ahead log. Every
/// error has stopped the store. Internal; owned by the core, and used on its loop unless a function says otherwise.
class RocksJournal final : public RocksLog {
 public:
  explicit RocksJournal(RocksCore& core) : core_(core) {}

  /// `base`, except that no table is written before the journal holds all of its rows durably. Both outlive the result.
  std::unique_ptr<rocksdb::Env> Wrap(rocksdb::Env* base);
  /// Activates a journal that `reader` has checked, and replays it. Call FinishRecovery before log rows are read. Its
  /// errors do not stop the store. Suspends.
  Status Recover(journal::Reader& reader);
  /// As Engine::StartJournal.
  Status Start();
  /// Ends the fiber of StartKeeper, if there is one. Does not suspend.
  void StopKeeper() { keeper_.Reset(); }
  /// While it is, no batch may be applied or synced.
  bool is_starting() const { return is_starting_; }

  // These require an active journal, so they are called through RocksCore::log.
  uint64_t storage_format() const override;
  bool AllowsRangeDeletion(ColumnFamily family) const override { return family != ColumnFamily::kRaft; }
  void StartKeeper() override;
  Status FinishRecovery() override { return Empty(false); }
  rocksdb::Status Apply(const WriteBatch& batch) override;
  void NoteIngested(const PendingImport& import) override;
  Status Sync(Lane lane) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) override;
  Status Empty(bool keeps_spares) override;
  /// Whether Empty could free more than one segment.
  bool has_garbage() const override { return writer_->files() > 1; }
  void AddFigures(std::vector<EngineFigure>& figures) const override;

 private:
  class FileSystem;

  void Activate(journal::Resumption resumption);
  /// From any thread. Blocks.
  Status PrecedeTable();
  Bytes Patched(const WriteBatch& batch) const;
  Status ReadHeld(const journal::HeldRows::value_type& row, journal::SegmentFiles& files, Bytes& value) const;
  // These suspend.
  Status WriteUnjournaled(FunctionRef<const WriteBatch&()> batch);
  Status Spill(uint64_t before_generation);
  Status MakeCheckpoint(uint64_t weight_max, size_t spares_max);
  void Keep();

  RocksCore& core_;
  uint64_t salt_ = 0;
  std::optional<journal::Writer> writer_;
  std::atomic<bool> is_active_ = false;  ///< For other threads.
  bool is_starting_ = false;
  std::mutex applying_;  ///< Held while a batch is in a memtable but not in the journal.
  journal::HeldRows held_;
  uint64_t spilled_rows_ = 0;
  uint64_t segments_at_empty_ = 0;
  Mutex checkpointing_;
  WaitQueue grown_{"journal: grown"};
  Task keeper_;
};

}  // namespace orrery
