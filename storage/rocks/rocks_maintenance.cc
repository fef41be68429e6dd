// What keeps the engine within its space and its memory.

#include <rocksdb/metadata.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/domain.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "storage/rocks/blob_files.h"
#include "storage/rocks/rocks_compat.h"
#include "storage/rocks/rocks_engine_impl.h"

namespace orrery {
namespace {

using RocksProperties = rocksdb::DB::Properties;

/// So many times within EngineOptions::reclaim_after.
constexpr int kMaintenanceRounds = 12;
/// Deletions that are worth a flush as soon as they stop coming.
constexpr uint64_t kMassDeletion = 1000;
constexpr TunableSize kFilesPerCompactionStep("size.storage.compacted_files", 4);
/// A table moves down a level if so much of it are deletions. Where live rows dilute them, that ends by itself.
constexpr uint64_t kDeletionPercent = 40;
/// And if that rewrites only so many tables, or at most so many bytes for each that it can free.
constexpr uint64_t kCheapCompactionFiles = 2;
constexpr uint64_t kWrittenPerFreedByteMax = 10;
/// No deletion frees more.
constexpr uint64_t kLargestValueBytes = uint64_t{8} << 20;
/// Smaller caches are left alone.
constexpr uint64_t kResizedCacheBytesMin = uint64_t{16} << 20;

/// After a compaction has lacked room, the next one waits so long, or until twice as much is free.
constexpr int kCompactionPauseSeconds = 30;

constexpr std::array<ColumnFamily, kColumnFamilyCount> AllFamilies() {
  std::array<ColumnFamily, kColumnFamilyCount> families{};
  for (size_t i = 0; i < families.size(); ++i) families[i] = static_cast<ColumnFamily>(i);
  return families;
}

/// Flushes when rows were deleted, so that they can be compacted and the logs that held them be dropped.
class DeletionFlusher {
 public:
  explicit DeletionFlusher(RocksCore& core) : core_(core) {}

  /// One round. Suspends if it flushes.
  Status Run() {
    core_.journal.NoteRound();
    uint64_t deletions = 0;
    uint64_t file_bytes = 0;
    bool logs_were_cut = false;
    core_.Inline([&] {
      logs_were_cut = core_.Property(ColumnFamily::kRaft, RocksProperties::kNumDeletesActiveMemTable) > 0;
      for (const ColumnFamily family : {ColumnFamily::kData, ColumnFamily::kWrite}) {
        deletions += core_.Property(family, RocksProperties::kNumDeletesActiveMemTable);
        file_bytes += core_.Property(family, RocksProperties::kLiveSstFilesSize) +
                      core_.Property(family, RocksProperties::kLiveBlobFileSize);
      }
    });
    const bool log_has_garbage = core_.log->has_garbage();
    if (file_bytes < std::exchange(file_bytes_, file_bytes)) ++core_.reclaims;
    const bool have_stopped = std::exchange(deletions_, deletions) == deletions && deletions >= kMassDeletion;
    rounds_waited_ = deletions == 0 && !logs_were_cut && !log_has_garbage ? 0 : rounds_waited_ + 1;
    if (!have_stopped && rounds_waited_ < kMaintenanceRounds) return Status::Ok();
    rounds_waited_ = 0;
    ORRERY_PROBE(core_.runtime.probes, "storage.reclaim.flushed");
    const bool empties_log = deletions > 0 || log_has_garbage;
    ORRERY_RETURN_IF_ERROR(empties_log ? core_.log->Empty(!have_stopped) : core_.FlushFamily(ColumnFamily::kRaft));
    ++core_.reclaims;
    core_.compacts_deletions = true;
    return Status::Ok();
  }

 private:
  RocksCore& core_;
  uint64_t deletions_ = 0;
  uint64_t file_bytes_ = 0;
  int rounds_waited_ = 0;
};

struct TableMove {
  int from_level = 0;
  int to_level = 0;
};

/// Whether the `deletions` of `table` may free enough to pay for merging it with the tables of `below`.
bool IsWorthCompacting(const rocksdb::SstFileMetaData& table, uint64_t deletions, const rocksdb::LevelMetaData& below,
                       const rocksdb::TablePropertiesCollection& tables, uint64_t file_bytes) {
  uint64_t bytes = 0;
  uint64_t rows = 1;
  uint64_t blob_bytes = 0;
  for (const rocksdb::SstFileMetaData& file : below.files) {
    const auto known = tables.find(file.db_path + file.name);
    if (known == tables.end() || file.largestkey < table.smallestkey || file.smallestkey > table.largestkey) continue;
    bytes += file.size;
    rows += known->second->num_entries;
    blob_bytes += BlobBytesIn(known->second->user_collected_properties, "", "");
  }
  const uint64_t freed = deletions * (bytes / rows + 1) + std::min(blob_bytes, deletions * kLargestValueBytes);
  return bytes <= std::max(kCheapCompactionFiles * file_bytes, kWrittenPerFreedByteMax * freed);
}

/// Tables that consist largely of deletions, each with the level to compact it into. Inside RocksDB.
std::map<std::string, TableMove> TablesOfDeletions(RocksCore& core, ColumnFamily family) {
  rocksdb::TablePropertiesCollection tables;
  if (!core.db->GetPropertiesOfAllTables(core.Handle(family), &tables).ok()) return {};
  rocksdb::ColumnFamilyMetaData files;
  core.db->GetColumnFamilyMetaData(core.Handle(family), &files);
  std::map<std::string, TableMove> chosen;
  int below = 0;  // The next level that holds anything.
  for (auto level = files.levels.rbegin(); level != files.levels.rend(); ++level) {
    for (const rocksdb::SstFileMetaData& file : level->files) {
      const auto table = tables.find(file.db_path + file.name);
      if (table == tables.end() || file.being_compacted) continue;
      if (table->second->num_deletions * 100 < table->second->num_entries * kDeletionPercent) continue;
      const int to_level = std::max({below, level->level, 1});
      const rocksdb::LevelMetaData& target = files.levels.at(static_cast<size_t>(to_level));
      if (to_level > level->level &&
          !IsWorthCompacting(file, table->second->num_deletions, target, tables, core.options.file_bytes)) {
        continue;
      }
      chosen[file.name] = {.from_level = level->level, .to_level = to_level};
    }
    if (!level->files.empty()) below = level->level;
  }
  return chosen;
}

bool EndsTheStore(const RocksCore& core, const rocksdb::Status& status) {
  return (status.IsIOError() || status.IsCorruption()) && !core.compaction_guard->IsStop(status);
}

/// RocksDB can mark such tables itself, but then picks among them by a memory address. Suspends.
void CompactDeletions(RocksCore& core) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // As configured for the level.
  options.output_file_size_limit = core.options.file_bytes;
  for (const ColumnFamily family : AllFamilies()) {
    std::map<std::string, TableMove> tables;
    core.InJob(Lane::kCompaction, [&] { tables = TablesOfDeletions(core, family); });
    for (const auto& table : tables) {
      rocksdb::Status status;
      const WritePacer::Hurry hurry(core.pacer);  // The end of the store waits for this job.
      core.InJob(Lane::kCompaction, [&] {
        status = core.db->CompactFiles(options, core.Handle(family), {table.first}, table.second.to_level);
      });
      if (status.ok()) {
        ORRERY_PROBE(core.runtime.probes, "storage.reclaim.deletions_compacted");
        // What stays at the last level is kept by a snapshot, and can wait for the next full round.
        core.compacts_deletions |= table.second.to_level > table.second.from_level;
      }
      // Otherwise it lacked room, or another compaction has taken the table.
      if (EndsTheStore(core, status)) return core.WriteStatus(FromRocks(status), "compaction").IgnoreError();
    }
  }
}

/// Indexes, filters and the read caches stay in memory beside the cache, which makes room for them down to a quarter of
/// its size.
void FitBlockCache(RocksCore& core) {
  const uint64_t limit = core.options.block_cache_bytes;
  if (limit < kResizedCacheBytesMin) return;
  uint64_t pinned = core.caches.bytes();
  // A job, because it visits every table. RocksDB's own figure depends on the allocator.
  core.InJob(Lane::kCompaction, [&] {
    for (const ColumnFamily family : AllFamilies()) {
      std::map<std::string, std::string> sums;
      core.db->GetMapProperty(core.Handle(family), RocksProperties::kAggregatedTableProperties, &sums);
      for (const char* name : {"index_size", "filter_size"}) {
        const std::string& text = sums[name];
        uint64_t bytes = 0;
        std::from_chars(text.data(), text.data() + text.size(), bytes);
        pinned += bytes;
      }
    }
  });
  core.cache_bytes_max = limit - std::min(pinned, limit / 4 * 3);
}

/// Keys that divide a family into steps of a few files each. Inside RocksDB.
std::vector<Bytes> CompactionBorders(RocksCore& core, ColumnFamily family) {
  rocksdb::ColumnFamilyMetaData files;
  core.db->GetColumnFamilyMetaData(core.Handle(family), &files);
  std::vector<Bytes> borders;
  const size_t step = kFilesPerCompactionStep.Get();
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (size_t i = step; level.level > 0 && i < level.files.size(); i += step) {
      borders.push_back(level.files[i].smallestkey);
    }
  }
  std::sort(borders.begin(), borders.end());
  return borders;
}

/// Of the tables that overlap a range, with their share of the large values. Bounds as for CompactBetween.
uint64_t BytesBetween(RocksCore& core, ColumnFamily family, const Bytes* first, const Bytes* last) {
  rocksdb::ColumnFamilyMetaData files;
  core.db->GetColumnFamilyMetaData(core.Handle(family), &files);
  uint64_t bytes = 0;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const bool outside =
          (first != nullptr && file.largestkey < *first) || (last != nullptr && file.smallestkey > *last);
      if (!outside) bytes += file.size;
    }
  }
  const double share = static_cast<double>(bytes) / static_cast<double>(std::max<uint64_t>(files.size, 1));
  return bytes + static_cast<uint64_t>(share * static_cast<double>(files.blob_file_size));
}

/// Null stands for the family's beginning or end. Inside RocksDB; blocks.
rocksdb::Status CompactBetween(RocksCore& core, ColumnFamily family, const Bytes* first, const Bytes* last) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  options.blob_garbage_collection_age_cutoff = 1;
  const rocksdb::Slice begin = first == nullptr ? rocksdb::Slice() : ToSlice(*first);
  const rocksdb::Slice end = last == nullptr ? rocksdb::Slice() : ToSlice(*last);
  return core.db->CompactRange(options, core.Handle(family), first == nullptr ? nullptr : &begin,
                               last == nullptr ? nullptr : &end);
}

/// Suspends.
Status AllowCompactions(RocksCore& core, bool allowed) {
  rocksdb::Status status;
  core.InJob(Lane::kBackground, [&] {
    for (const ColumnFamily family : AllFamilies()) {
      if (!status.ok()) return;
      status = core.db->SetOptions(core.Handle(family), {{"disable_auto_compactions", allowed ? "false" : "true"}});
    }
  });
  return core.WriteStatus(FromRocks(status), "pausing compactions");
}

}  // namespace

void RocksCore::PauseCompactions() {
  const bool lacks_space = NoteIfDamaged(FromRocks(compaction_guard->damage())).ok();
  if (!AllowCompactions(*this, false).ok()) return;
  const uint64_t free_bytes = runtime.disk.FreeBytes().value_or(0);
  if (lacks_space) {
    ORRERY_PROBE(runtime.probes, "storage.compaction.lacked_room");
    ORRERY_LOG(runtime.log, LogLevel::kWarn, "storage",
               "a compaction needs more than the {} MiB that are free, and waits", free_bytes >> 20);
  } else {
    ORRERY_PROBE(runtime.probes, "storage.compaction.met_damage");
  }
  for (int waited = 0; waited < kCompactionPauseSeconds; ++waited) {
    runtime.scheduler.SleepFor(seconds(1));
    if (runtime.disk.FreeBytes().value_or(UINT64_MAX) / 2 > free_bytes) break;
  }
  AllowCompactions(*this, true).IgnoreError();
}

void RocksCore::YieldCache() {
  constexpr uint64_t kShrinkingBytes = uint64_t{32} << 20;
  constexpr uint64_t kGrowingSteps = 64;
  if (options.block_cache_bytes < kResizedCacheBytesMin) return;
  const uint64_t wanted = runtime.process.memory().IsTight() ? options.block_cache_bytes / 8 : cache_bytes_max;
  Inline([&] {
    const uint64_t bytes = block_cache->GetCapacity();
    if (bytes == wanted) return;
    block_cache->SetCapacity(std::clamp(wanted, bytes - std::min(bytes, kShrinkingBytes),
                                        bytes + options.block_cache_bytes / kGrowingSteps));
  });
}

uint64_t RocksCore::Property(ColumnFamily family, const std::string& name) const {
  uint64_t value = 0;
  return db->GetIntProperty(Handle(family), name, &value) ? value : 0;
}

void RocksCore::StartMaintenance() {
  const bool reclaims_space = options.reclaim_after > Duration(0);
  if (!reclaims_space && options.block_cache_bytes < kResizedCacheBytesMin) return;
  maintenance = runtime.domain.Spawn("engine: maintenance", [this, reclaims_space] {
    const Duration period = reclaims_space ? options.reclaim_after : EngineOptions().reclaim_after;
    DeletionFlusher flusher(*this);
    Task resizing;
    Task compacting;
    for (int round = 0; !reclaims_space || flusher.Run().ok(); round = (round + 1) % kMaintenanceRounds) {
      runtime.scheduler.SleepFor(std::max<Duration>(period / kMaintenanceRounds, milliseconds(10)));
      if (reclaims_space && !compacting.running() && (std::exchange(compacts_deletions, false) || round == 0)) {
        compacting = runtime.domain.Spawn("engine: deletions", [this] { CompactDeletions(*this); });
      }
      if (round != 0 || resizing.running()) continue;
      resizing = runtime.domain.Spawn("engine: cache", [this] { FitBlockCache(*this); });
    }
  });
}

WritePacer::Load RocksCore::MeasureLoad() const {
  WritePacer::Load load;
  EngineBacklog& backlog = load.backlog;
  for (const ColumnFamily family : AllFamilies()) {
    std::string text;
    uint64_t files = 0;
    db->GetProperty(Handle(family), RocksProperties::kNumFilesAtLevelPrefix + "0", &text);
    std::from_chars(text.data(), text.data() + text.size(), files);
    backlog.level0_files = std::max(backlog.level0_files, files);
    backlog.compaction_bytes =
        std::max(backlog.compaction_bytes, Property(family, RocksProperties::kEstimatePendingCompactionBytes));
    const uint64_t buffers = Property(family, RocksProperties::kNumImmutableMemTable);
    if (buffers == 0) continue;
    backlog.unflushed_buffers = std::max(backlog.unflushed_buffers, buffers);
    load.refilled_bytes = std::max(load.refilled_bytes, Property(family, RocksProperties::kCurSizeActiveMemTable));
  }
  return load;
}

EngineBacklog RocksEngine::Backlog() {
  EngineBacklog backlog;
  core_->Inline([&] { backlog = core_->MeasureLoad().backlog; });
  return backlog;
}

Status RocksEngine::Compact(FunctionRef<bool(uint64_t)> has_room) {
  const WritePacer::Hurry hurry(core_->pacer);
  ORRERY_RETURN_IF_ERROR(Flush());
  for (const ColumnFamily family : AllFamilies()) {
    std::vector<Bytes> borders;
    core_->Inline([&] { borders = CompactionBorders(*core_, family); });
    for (size_t step = 0; step <= borders.size();) {
      const Bytes* first = step == 0 ? nullptr : &borders[step - 1];
      const Bytes* last = step == borders.size() ? nullptr : &borders[step];
      uint64_t bytes = 0;
      core_->Inline([&] { bytes = BytesBetween(*core_, family, first, last); });
      if (!has_room(bytes)) return Status(StatusCode::kCancelled, "the compaction was stopped");
      rocksdb::Status status;
      core_->InJob(Lane::kCompaction, [&] { status = CompactBetween(*core_, family, first, last); });
      if (core_->compaction_guard->IsStop(status)) {
        return status.IsCorruption()
                   ? core_->NoteIfDamaged(FromRocks(status))
                   : Status(StatusCode::kCancelled, "the disk has too little free space for the compaction");
      }
      if (status.IsTryAgain()) {  // Writes are stalled.
        core_->runtime.scheduler.SleepFor(milliseconds(100));
        continue;
      }
      ORRERY_RETURN_IF_ERROR(core_->WriteStatus(FromRocks(status), "compaction"));
      ++step;
    }
  }
  ++core_->reclaims;
  ORRERY_PROBE(core_->runtime.probes, "storage.reclaim.compacted");
  return Status::Ok();
}

}  // namespace orrery
