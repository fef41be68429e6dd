#pragma once

#include <rocksdb/env.h>

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/wait_queue.h"
#include "runtime/offload.h"
#include "storage/engine.h"
#include "storage/journal/deferred_rows.h"
#include "storage/journal/log_rows.h"
#include "storage/journal/reader.h"
#include "storage/journal/sorted_batch.h"
#include "storage/journal/writer.h"
#include "storage/pending_import.h"
#include "storage/rocks/rocks_log.h"

namespace orrery {

struct RocksCore;

/// The journal of an open engine (docs/internals/decisions/0021-journal.md). Once it is active, every batch is appended
/// to it. Log rows stay only in the journal until they are old, and deferred rows until the next checkpoint. All other
/// rows enter RocksDB without a write-ahead log. When a function returns an error, it has already stopped the store.
/// Internal; owned by RocksCore, and used on its event loop unless a function says otherwise.
class RocksJournal final : public RocksLog {
 public:
  explicit RocksJournal(RocksCore& core) : core_(core) {}

  /// Returns `base`, changed so that no table is written before all its rows are durable in the journal. `base` and the
  /// journal must outlive the result.
  std::unique_ptr<rocksdb::Env> Wrap(rocksdb::Env* base);
  /// Activates a journal that `reader` has checked, and replays it. Call FinishRecovery before log rows are read. Its
  /// errors do not stop the store. Suspends.
  Status Recover(journal::Reader& reader);
  /// Implements Engine::StartJournal.
  Status Start();
  /// Ends the background fiber that StartKeeper began, if there is one. Does not suspend.
  void StopKeeper() { keeper_.Reset(); }
  /// True while Start is creating the journal. No batch may be applied or synced meanwhile.
  bool is_starting() const { return is_starting_; }

  // These also work before the journal is active, and do not suspend. The first three implement methods of Engine.
  void DeferRows() { may_defer_ = true; }
  Status Reveal(const KeyRange& range);
  bool HoldsAgedEntries(RegionId region) const;
  /// Returns the value of a deferred row, or null for any other row. The pointer is valid until the next write.
  const Bytes* FindDeferred(ColumnFamily family, ByteView key) const;
  /// Notes the journal's end, to measure the age of entries. Call it every twelfth of EngineOptions::reclaim_after.
  void NoteRound();

  /// Like Engine::ReadEntries, for the entries that only the journal holds. If the entry `begin` is not one of them, it
  /// returns no entries and does not suspend.
  Result<std::vector<Bytes>> ReadHeldEntries(RegionId region, LogIndex begin, LogIndex end, size_t bytes_max);

  // These require an active journal, so they are called through RocksCore::log.
  uint64_t storage_format() const override;
  bool AllowsRangeDeletion(ColumnFamily family) const override { return family != ColumnFamily::kRaft; }
  void StartKeeper() override;
  Status FinishRecovery() override { return Empty(false); }
  rocksdb::Status Apply(const WriteBatch& batch) override;
  void NoteIngested(const PendingImport& import) override;
  Status Sync(Lane lane) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) override;
  Status Empty(bool is_routine) override;
  Status EndReplay() override;
  /// Whether Empty could free more than one segment.
  bool has_garbage() const override { return writer_->files() > 1; }
  void AddFigures(std::vector<EngineFigure>& figures) const override;

 private:
  class FileSystem;
  /// The end of the journal, and the value of `appends_`, at one call of NoteRound.
  struct Round {
    journal::Position end;
    uint64_t appends = 0;
  };
  /// A routine Empty keeps the segments of this many recent maintenance rounds if they hold many live entries.
  static constexpr size_t kSparedRounds = 6;
  /// Log entries count as old after this many maintenance rounds. The delay lets their leaders truncate the log first.
  static constexpr size_t kAgingRounds = 3;

  void Activate(journal::Resumption resumption);
  /// Makes all applied batches durable before RocksDB creates a table file. May be called from any thread. Blocks.
  Status PrecedeTable();
  Bytes Patched(const WriteBatch& batch) const;
  Status ReadHeld(const journal::HeldRows::Row& row, journal::SegmentFiles& files, Bytes& value) const;
  // These suspend.
  Status WriteUnjournaled(FunctionRef<const WriteBatch&()> batch);
  Status Spill(uint64_t before_generation);
  Status RevealAll();
  Status MakeCheckpoint(FunctionRef<journal::Writer::Start()> choose_start, size_t spares_max);
  void Keep();

  RocksCore& core_;
  uint64_t salt_ = 0;
  std::optional<journal::Writer> writer_;
  std::atomic<bool> is_active_ = false;  ///< True once `writer_` exists. RocksDB's background threads read it.
  bool is_starting_ = false;
  std::mutex applying_;  ///< Held while a batch is in a memtable but not in the journal.
  journal::SortedBatch sorted_;
  journal::HeldRows held_;
  journal::DeferredRows deferred_;
  bool may_defer_ = false;
  std::array<Round, kSparedRounds> rounds_{};  ///< The most recent maintenance rounds, the latest first.
  uint64_t appends_ = 0;                       ///< The number of appended batches that had log rows.
  uint64_t spilled_rows_ = 0;
  uint64_t segments_at_empty_ = 0;
  Mutex checkpointing_;
  Mutex reading_;  ///< Held by ReadHeldEntries.
  WaitQueue grown_{"journal: grown"};
  Task keeper_;
};

}  // namespace orrery
