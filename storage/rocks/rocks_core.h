#pragma once

#include <rocksdb/db.h>
#include <rocksdb/env.h>

#include <rocksdb/cache.h>
#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task.h"
#include "runtime/offload.h"
#include "runtime/rocks_host.h"
#include "runtime/runtime.h"
#include "storage/cache/read_caches.h"
#include "storage/engine.h"
#include "storage/engine_options.h"
#include "storage/rocks/blob_files.h"
#include "storage/rocks/compaction_guard.h"
#include "storage/rocks/import_staging.h"
#include "storage/rocks/job_errors.h"
#include "storage/rocks/manifest_guard.h"
#include "storage/rocks/observed_rows.h"
#include "storage/rocks/range_drops.h"
#include "storage/rocks/rocks_journal.h"
#include "storage/rocks/rocks_wal.h"
#include "storage/rocks/table_indexes.h"
#include "storage/rocks/table_purge.h"
#include "storage/rocks/write_pacer.h"
#include "storage/wal/synced_sizes.h"
#include "storage/wal/wal_check.h"
#include "storage/wal/wal_sync_barrier.h"

namespace orrery {

/// An open RocksDB and how to enter it: shared by the engine, its snapshots, iterators and imports. Internal.
struct RocksCore {
  RocksCore(Runtime& runtime_in, const EngineOptions& options_in) : runtime(runtime_in), options(options_in) {}
  /// Closes. Requires: nothing is open.
  ~RocksCore();

  /// Calls RocksDB on the loop's main stack. Does not suspend. Not nested.
  template <class F>
  void Inline(F&& call) {
    Scheduler::CallOnMainStack([&] {
      const RocksScope scope(runtime.rocks);
      call();
    });
  }
  /// The same for a read, which gets what the page cache has but never waits for the disk. False if it would have had
  /// to: then its results, its status and its iterators are void. The blocks count as work. With `only_block_cache`
  /// no file is read.
  bool TryInline(FunctionRef<void()> read, bool only_block_cache = false);
  /// Calls RocksDB in a job that reads for the loop. Suspends.
  void InReadJob(FunctionRef<void()> read);
  /// Calls RocksDB in a job. Suspends.
  template <class F>
  void InJob(Lane lane, F&& call) {
    runtime.offload.Run(lane, [&] {
      const RocksScope scope(runtime.rocks);
      call();
    });
  }

  rocksdb::ColumnFamilyHandle* Handle(ColumnFamily family) const {
    const auto number = static_cast<size_t>(family);
    ORRERY_ASSERT(number < handles.size());
    return handles[number];
  }
  /// Overwrites `SYNCED` with what is known to be synced now. A full disk is no error. Suspends.
  Status SaveSyncedSizes();
  /// Tells `on_damage` of a kCorruption. Returns `status`.
  Status NoteIfDamaged(Status status) const;
  /// A read's status as the contract says: Corruption goes back, any other error stops the store first.
  Status ReadStatus(const rocksdb::Status& status);
  Status ReadStatus(const Status& status);
  /// Any error stops the store.
  Status WriteStatus(const Status& status, const char* what);

  /// Range deletions become deletions of the keys that are there: RocksDB 7.8's iterators drop the status of a child
  /// when they jump over a range tombstone, so that a block that cannot be read (or is not cached) becomes silently
  /// missing rows. So none is ever written. The ranges that can be dropped go to `dropped` instead. Inside RocksDB.
  Status ExpandRanges(const WriteBatch& batch, WriteBatch* expanded, std::vector<KeyRange>* dropped);
  /// Deletes every key of the ranges, in portions, not atomically. Suspends.
  Status DeleteKeys(const KeyRange& range);
  /// Applies on the loop, and drops the ranges `dropped` in the same step. kBusy as Engine::Apply. Does not suspend.
  Status Apply(const WriteBatch& batch, std::vector<KeyRange> dropped = {});
  /// Apply, with retries while it is busy. Suspends.
  Status ApplyPatiently(const WriteBatch& batch, const std::vector<KeyRange>& dropped = {});
  enum class WalUse { kThrough, kBypass };
  /// Puts rows into RocksDB, through its write-ahead log or past it. Inside RocksDB, on the loop.
  rocksdb::Status Write(const WriteBatch& batch, WalUse wal_use);
  /// Makes everything applied so far durable. Suspends.
  Status Sync(Lane lane);
  /// ApplyPatiently, and Sync. Suspends.
  Status ApplyDurably(const WriteBatch& batch);
  /// Writes out the memory of one family. Suspends.
  Status FlushFamily(ColumnFamily family);
  Status FlushFamilies();
  /// Why a flush or compaction has failed, and the store stops, once one has. RocksDB tells nobody who asks.
  /// Does not suspend.
  Status CheckJobs(const char* what);
  /// Stops the store soon after a background job has failed, whether or not anything is written meanwhile: it must not
  /// go on as a follower, or serve reads, on an engine that can never write again.
  void StartWatch();
  /// Starts the fiber that writes out deletions and chooses compactions (rocks_maintenance.cc).
  void StartMaintenance();
  /// Turns RocksDB's own compactions off until one may find room again (rocks_maintenance.cc). Suspends.
  void PauseCompactions();
  /// Shrinks the block cache while the process nears its memory limit, and lets it grow back. Does not suspend.
  void YieldCache();
  /// What flushes and compactions have not caught up with. Inside RocksDB, on any thread.
  WritePacer::Load MeasureLoad() const;
  /// An integer property of a family; 0 if it has none. Inside RocksDB.
  uint64_t Property(ColumnFamily family, const std::string& name) const;

  std::string StagingFolder() const { return options.folder + ".import"; }

  Runtime& runtime;
  const EngineOptions options;
  std::function<void(const Status&)> on_damage;  ///< May be empty.
  /// Flushing all that the log holds needs about its size.
  const std::shared_ptr<CompactionGuard> compaction_guard =
      std::make_shared<CompactionGuard>(runtime.disk, options.wal_bytes_max);
  RocksWal wal{*this};
  RocksJournal journal{*this};
  RocksLog* log = &wal;  ///< The one in use. Once the journal is recovered or started, it takes over for good.
  RangeDrops drops{*this};
  const std::shared_ptr<PurgeFilters> purge_filters = std::make_shared<PurgeFilters>();
  ManifestGuard manifest_guard;
  WritePacer pacer{options};
  // Die behind the DB, the outer one first.
  std::unique_ptr<rocksdb::Env> manifest_env;  ///< The host's, with the manifest guard.
  std::unique_ptr<rocksdb::Env> log_env;       ///< That, with logs begun in order.
  std::unique_ptr<rocksdb::Env> journal_env;   ///< That, with the journal ahead of the tables.
  std::unique_ptr<rocksdb::Env> guarded_env;   ///< That, with the compaction guard.
  std::unique_ptr<rocksdb::Env> paced_env;     ///< That, with the pacer.
  std::unique_ptr<rocksdb::Env> env;           ///< That, with tables read whole before they are ingested.
  const std::shared_ptr<JobErrors> job_errors = std::make_shared<JobErrors>();
  const std::shared_ptr<BlobFileCounts> blob_files = std::make_shared<BlobFileCounts>();
  const std::shared_ptr<WalSyncBarrier> sync_barrier = std::make_shared<WalSyncBarrier>();
  const std::shared_ptr<TableIndexes> indexes = std::make_shared<TableIndexes>(options);
  std::unique_ptr<rocksdb::DB> db;
  std::shared_ptr<rocksdb::Cache> block_cache;
  std::array<rocksdb::ColumnFamilyHandle*, kColumnFamilyCount> handles{};
  uint64_t boot = 0;
  WalMarker marker;  ///< Every batch carries its mark (wal_check.h).
  // Whoever reads on a thread of his own drops them there.
  std::atomic<int> open_snapshots = 0;
  std::atomic<int> open_iterators = 0;
  ImportStaging imports{*this};
  std::shared_ptr<const rocksdb::Snapshot> present;  ///< Null until it is needed, after every change.
  ObservedRows observed;
  ReadCaches caches{options.block_cache_bytes};
  uint64_t read_steps = 0;        ///< Lookups, and entries that iterators have passed, of reads on behalf of the loop.
  uint64_t lookups = 0;           ///< Of single keys.
  uint64_t page_cache_reads = 0;  ///< Blocks that the loop has read itself.
  DiskReadCounts read_jobs;       ///< Reads that it has left to another thread.
  uint64_t written_rows = 0;      ///< Changes that RocksDB was given.
  SyncedSizes synced;             ///< The watch writes them.
  Task synced_writer;
  Task watch;
  Task compaction_pause;
  Task maintenance;
  uint64_t reclaims = 0;            ///< As Engine::Reclaims.
  bool compacts_deletions = false;  ///< The next round of maintenance looks for tables of deletions.
};

/// Our code for RocksDB's, with its text. kBusy for a stall.
Status FromRocks(const rocksdb::Status& status);

inline rocksdb::Slice ToSlice(ByteView view) {
  return rocksdb::Slice(view.data(), view.size());
}
inline ByteView ToView(const rocksdb::Slice& slice) {
  return ByteView(slice.data(), slice.size());
}

}  // namespace orrery
