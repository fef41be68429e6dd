#include "storage/rocks/rocks_options.h"

#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>

#include <rocksdb/statistics.h>
#include <algorithm>

#include "storage/engine.h"
#include "storage/rocks/rocks_compat.h"

namespace orrery {
namespace {

constexpr double kBloomBitsPerKey = 10;
/// RocksDB gives a quarter of its background jobs to flushes.
constexpr int kJobsForParallelFlushes = 8;

// A blob file goes when nothing in it is needed any more. What still is, in the oldest quarter of them, is moved
// whenever a compaction comes by, and by one of its own once a quarter of these files is garbage. Measured:
// docs/internals/decisions/0012.
constexpr double kCollectedShare = 0.25;
constexpr double kGarbageShareMax = 0.25;

/// Versions are short and read one at a time, so their blocks are smaller than the others, down to one page.
constexpr uint64_t kVersionBlockDivisor = 4;
constexpr uint64_t kVersionBlockBytesMin = uint64_t{4} << 10;

/// Puts keys into the filters without their versions too. A table records the name, and one with another name or none
/// is searched without its filter. So the name must change if the function ever does.
class KeyWithoutVersion final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "OrreryKeyWithoutVersion"; }
  bool InDomain(const rocksdb::Slice& key) const override { return key.size() >= kVersionBytes; }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    return {key.data(), key.size() - std::min(key.size(), kVersionBytes)};
  }
};

uint64_t BlockBytesOf(const EngineOptions& options, ColumnFamily family) {
  if (family != ColumnFamily::kWrite) return options.block_bytes;
  return std::min(options.block_bytes, std::max(options.block_bytes / kVersionBlockDivisor, kVersionBlockBytesMin));
}

/// After a full disk RocksDB would resume on a thread of its own, whatever max_bgerror_resume_count says.
class NoAutomaticResume final : public rocksdb::EventListener {
 public:
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* resumes) override {
    *resumes = false;
  }
};

/// What keeps RocksDB from using threads, clocks and randomness that the simulation does not own, or from blocking
/// where it need not.
void PinDeterminism(rocksdb::DBOptions& db) {
  db.db_host_id = "";            // Else the host name goes into every file.
  db.stats_dump_period_sec = 0;  // Timer threads.
  db.stats_persist_period_sec = 0;
  db.max_subcompactions = 1;  // Threads of their own.
  db.max_file_opening_threads = 1;
  db.use_adaptive_mutex = false;
  db.enable_write_thread_adaptive_yield = false;  // Spins on the OS clock.
  db.allow_concurrent_memtable_write = false;     // There is one writer.
  db.enable_pipelined_write = false;
  db.skip_stats_update_on_db_open = true;
  db.table_cache_numshardbits = 0;
  db.avoid_unnecessary_blocking_io = false;  // Only iterators need that: see WalkOptions.
}

/// What decides which bytes survive. See docs/internals/decisions/0002-wal-recovery-mode.md.
void PinRecovery(rocksdb::DBOptions& db) {
  // A torn tail opens, rot below a sync mark is refused before the open (wal_check.h).
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  // A replayed tail that never was synced must reach a synced file before new writes stand on it: with `true`, kill -9,
  // reopen, write and power loss leave a hole below acknowledged writes.
  db.avoid_flush_during_recovery = false;
  db.avoid_flush_during_shutdown = true;  // The log has it all; Close must not wait.
  db.recycle_log_file_num = 0;            // Old records in a recycled file look like rot to the check.
  db.track_and_verify_wals_in_manifest = true;
  db.paranoid_checks = true;
  db.max_bgerror_resume_count = 0;  // A write error ends the process; no recovery thread.
  db.listeners.push_back(std::make_shared<NoAutomaticResume>());
  db.allow_2pc = false;
  db.use_fsync = false;
}

/// What every supported RocksDB can read, whichever has written it: see docs/operate/platforms.md.
void PinTableFormat(rocksdb::BlockBasedTableOptions& table) {
  table.format_version = 5;  // RocksDB before 8.6 cannot read version 6, the default since 9.0.
  table.checksum = rocksdb::kXXH3;
  table.optimize_filters_for_memory = false;  // Would size filters by malloc_usable_size.
}

/// Also for a family that has none now: it may have had before, and then the files must go.
void KeepLargeValuesApart(const EngineOptions& options, const std::shared_ptr<rocksdb::Cache>& cache,
                          rocksdb::ColumnFamilyOptions& family) {
  family.enable_blob_files = options.large_value_bytes > 0;
  family.min_blob_size = options.large_value_bytes;
  family.blob_file_size = options.file_bytes;
  family.enable_blob_garbage_collection = true;
  family.blob_garbage_collection_age_cutoff = kCollectedShare;
  family.blob_garbage_collection_force_threshold = kGarbageShareMax;
  family.blob_cache = cache;
}

}  // namespace

bool HasLargeValues(ColumnFamily family) {
  return family == ColumnFamily::kData || family == ColumnFamily::kRaft;
}

rocksdb::DBOptions MakeDbOptions(const EngineOptions& options, rocksdb::Env* env,
                                 std::shared_ptr<rocksdb::Logger> logger) {
  rocksdb::DBOptions db;
  db.env = env;
  db.info_log = std::move(logger);
  db.create_if_missing = false;
  PinDeterminism(db);
  PinRecovery(db);
  db.max_background_jobs = options.background_jobs;
  if (options.background_jobs >= kJobsForParallelFlushes) {
    db.max_background_flushes = 1;  // WalSyncBarrier requires it.
    db.max_background_compactions = options.background_jobs - 1;
  }
  // Every table stays open: a read "from memory only" then never meets a table it knows nothing of.
  db.max_open_files = -1;
  db.max_total_wal_size = options.wal_bytes_max;
  db.max_manifest_file_size = options.manifest_bytes_max;
  db.writable_file_max_buffer_size = size_t{64} << 10;
  db.compaction_readahead_size = options.compaction_readahead_bytes;
  db.bytes_per_sync = uint64_t{1} << 20;  // Else a paced table would still reach the disk all at once.
  db.write_dbid_to_manifest = false;
  if (options.counts_hits) {
    db.statistics = rocksdb::CreateDBStatistics();
    db.statistics->set_stats_level(rocksdb::kExceptHistogramOrTimers);
  }
  TolerateOptionsFileErrors(db);  // Compactions are paused by SetOptions, when the disk is nearly full.
  return db;
}

std::shared_ptr<rocksdb::Cache> MakeBlockCache(const EngineOptions& options) {
  rocksdb::LRUCacheOptions cache;
  cache.capacity = options.block_cache_bytes;
  // The loop is nearly the only reader. A small cache in shards would hold next to nothing in each.
  cache.num_shard_bits = options.block_cache_bytes >= (uint64_t{64} << 20) ? 4 : 0;
  cache.use_adaptive_mutex = false;
  // Metadata is charged by malloc_usable_size, which differs between allocators.
  cache.metadata_charge_policy = rocksdb::kDontChargeCacheMetadata;
  FixHashSeed(cache);
  return rocksdb::NewLRUCache(cache);
}

rocksdb::ColumnFamilyOptions MakeFamilyOptions(const EngineOptions& options, ColumnFamily column_family,
                                               const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions table;
  // Without any cache, RocksDB would not verify the partitions of filters when it opens a table.
  table.block_cache = cache != nullptr ? cache : MakeBlockCache({.block_cache_bytes = 0});
  table.block_size = BlockBytesOf(options, column_family);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kBloomBitsPerKey));
  table.cache_index_and_filter_blocks = true;
  table.metadata_cache_options.top_level_index_pinning = rocksdb::PinningTier::kAll;
  table.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kNone;
  table.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kAll;
  PinTableFormat(table);

  rocksdb::ColumnFamilyOptions family;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  family.write_buffer_size = options.write_buffer_bytes;
  family.arena_block_size = std::clamp<size_t>(options.write_buffer_bytes / 16, size_t{4} << 10, size_t{1} << 20);
  family.max_write_buffer_number = options.write_buffers_max;
  family.target_file_size_base = options.file_bytes;
  family.max_bytes_for_level_base = options.level_base_bytes;
  family.level_compaction_dynamic_level_bytes = true;
  family.ttl = 0;  // Otherwise a month-old table of two rows would be merged with everything between them.
  family.level0_file_num_compaction_trigger = options.level0_compaction_files;
  family.level0_slowdown_writes_trigger = options.level0_stop_files - 1;
  family.level0_stop_writes_trigger = options.level0_stop_files;
  family.compression = rocksdb::kNoCompression;
  if (options.compress) {
    const rocksdb::CompressionType kZstd = rocksdb::kZSTD;
    family.compression_per_level = {
        rocksdb::kNoCompression, rocksdb::kNoCompression, kZstd, kZstd, kZstd, kZstd, kZstd};
    // That list counts from the first sorted level, which in a small store is also the last.
    family.bottommost_compression = kZstd;
    family.blob_compression_type = kZstd;
  }
  if (column_family == ColumnFamily::kWrite) family.prefix_extractor = std::make_shared<KeyWithoutVersion>();
  if (HasLargeValues(column_family)) KeepLargeValuesApart(options, cache, family);
  return family;
}

rocksdb::ReadOptions WalkOptions() {
  rocksdb::ReadOptions read;
  DisableAutomaticReadaheadSize(read);
  read.ignore_range_deletions = true;
  read.total_order_seek = true;
  // An iterator may be the last user of tables that are no longer needed. Deleting them would stop the event loop for
  // seconds on a file system that discards freed blocks.
  read.background_purge_on_iterator_cleanup = true;
  return read;
}

}  // namespace orrery
