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
/// to it. Log rows stay there alone until they are old, deferred rows until the next checkpoint, and the rest enters
/// RocksDB without a write-ahead log. Every error has stopped the store. Internal; owned by the core, and used on its
/// loop unless a function says otherwise.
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

  // These work before it is active too, and do not suspend. The first three are as in Engine.
  void DeferRows() { may_defer_ = true; }
  Status Reveal(const KeyRange& range);
  bool HoldsAgedEntries(RegionId region) const;
  /// The value of a deferred row; else null. Dies with the next write.
  const Bytes* FindDeferred(ColumnFamily family, ByteView key) const;
  /// Another twelfth of EngineOptions::reclaim_after has passed.
  void NoteRound();

  /// As Engine::ReadEntries, of those that only the journal holds. Does not suspend if the first is not among them.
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
  /// Whether Empty could free more than one segment.
  bool has_garbage() const override { return writer_->files() > 1; }
  void AddFigures(std::vector<EngineFigure>& figures) const override;

 private:
  class FileSystem;
  /// How far the journal was at a call of NoteRound.
  struct Round {
    journal::Position end;
    uint64_t appends = 0;
  };
  /// Space is reclaimed only before the segment of so many rounds ago, if the later ones have many live entries.
  static constexpr size_t kSparedRounds = 6;
  /// Entries are aged after so many, which leaves their leaders time to cut them.
  static constexpr size_t kAgingRounds = 3;

  void Activate(journal::Resumption resumption);
  /// From any thread. Blocks.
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
  std::atomic<bool> is_active_ = false;  ///< For other threads.
  bool is_starting_ = false;
  std::mutex applying_;  ///< Held while a batch is in a memtable but not in the journal.
  journal::SortedBatch sorted_;
  journal::HeldRows held_;
  journal::DeferredRows deferred_;
  bool may_defer_ = false;
  std::array<Round, kSparedRounds> rounds_{};  ///< The latest first.
  uint64_t appends_ = 0;                       ///< Batches with log rows.
  uint64_t spilled_rows_ = 0;
  uint64_t segments_at_empty_ = 0;
  Mutex checkpointing_;
  Mutex reading_;  ///< Held by ReadHeldEntries.
  WaitQueue grown_{"journal: grown"};
  Task keeper_;
};

}  // namespace orrery
