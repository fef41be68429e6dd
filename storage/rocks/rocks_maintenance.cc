// What keeps the engine within its space and its memory.

#include <rocksdb/metadata.h>

#include <algorithm>
#include <charconv>
#include <iterator>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/domain.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "storage/rocks/rocks_compat.h"
#include "storage/rocks/rocks_engine_impl.h"
#include "storage/rocks/table_moves.h"
#include "storage/rocks/table_summary.h"

namespace orrery {
namespace {

using RocksProperties = rocksdb::DB::Properties;

/// So many times within EngineOptions::reclaim_after.
constexpr int kMaintenanceRounds = 12;
/// Deletions that are worth a flush as soon as they stop coming.
constexpr uint64_t kMassDeletion = 1000;
constexpr TunableSize kFilesPerCompactionStep("size.storage.compacted_files", 4);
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

/// Inside RocksDB.
FamilyTables ListTables(RocksCore& core, ColumnFamily family) {
  rocksdb::ColumnFamilyMetaData files;
  core.db->GetColumnFamilyMetaData(core.Handle(family), &files);
  rocksdb::TablePropertiesCollection properties;
  core.db->GetPropertiesOfAllTables(core.Handle(family), &properties).PermitUncheckedError();
  FamilyTables tables{.family = family, .levels = {}};
  for (const rocksdb::LevelMetaData& level : files.levels) {
    std::vector<TableFacts>& listed = tables.levels.emplace_back();
    for (const rocksdb::SstFileMetaData& file : level.files) {
      TableFacts& table = listed.emplace_back(TableFacts{
          .name = file.name, .first_key = file.smallestkey, .last_key = file.largestkey, .bytes = file.size});
      const auto known = properties.find(file.db_path + file.name);
      table.is_being_compacted = file.being_compacted || known == properties.end();
      if (known == properties.end()) continue;
      table.rows = known->second->num_entries;
      table.deletions = known->second->num_deletions;
      table.blob_bytes = BlobBytesIn(known->second->user_collected_properties, "", "");
      table.index_bytes = IndexBytesOf(*known->second);
      table.is_partitioned = known->second->index_partitions > 0;
      table.is_ingested = known->second->user_collected_properties.contains("rocksdb.external_sst_file.version");
    }
  }
  for (const rocksdb::BlobMetaData& blobs : files.blob_files) {
    tables.blob_value_bytes =
        std::max(tables.blob_value_bytes, blobs.total_blob_bytes / std::max<uint64_t>(blobs.total_blob_count, 1));
  }
  return tables;
}

bool EndsTheStore(const RocksCore& core, const rocksdb::Status& status) {
  return (status.IsIOError() || status.IsCorruption()) && !core.compaction_guard->IsStop(status);
}

/// Returns false if the move lacked room, another compaction has taken a table, or the store stops. Suspends.
bool MoveTables(RocksCore& core, const TableMove& move) {
  rocksdb::CompactionOptions options;
  // RocksDB's own choice asserts that the level is in use, which it may have ceased to be.
  options.compression = core.options.compress && move.to_level > 0 ? rocksdb::kZSTD : rocksdb::kNoCompression;
  if (move.to_level > 0) options.output_file_size_limit = core.options.file_bytes;
  rocksdb::Status status;
  const WritePacer::Hurry hurry(core.pacer);  // The end of the store waits for this job.
  core.InJob(Lane::kCompaction,
             [&] { status = core.db->CompactFiles(options, core.Handle(move.family), move.tables, move.to_level); });
  if (EndsTheStore(core, status)) core.WriteStatus(FromRocks(status), "compaction").IgnoreError();
  return status.ok();
}

/// The compactions that one round of maintenance has chosen (table_moves.h).
struct ChosenMoves {
  std::vector<TableMove> of_deletions;
  std::vector<TableMove> within_level0;
  std::vector<TableMove> of_indexes;
};

/// Also counts the indexes of all tables. Inside RocksDB.
ChosenMoves ChooseMoves(RocksCore& core, bool with_deletions) {
  ChosenMoves chosen;
  std::vector<FamilyTables> families;
  uint64_t index_bytes = 0;
  for (const ColumnFamily family : AllFamilies()) {
    const FamilyTables& tables = families.emplace_back(ListTables(core, family));
    for (const std::vector<TableFacts>& level : tables.levels) {
      for (const TableFacts& table : level) index_bytes += table.index_bytes;
    }
    if (with_deletions)
      std::ranges::move(MovesOfDeletions(tables, core.options), std::back_inserter(chosen.of_deletions));
    std::ranges::move(MovesWithinLevel0(tables, core.options), std::back_inserter(chosen.within_level0));
  }
  core.indexes->SetTotal(index_bytes);
  if (core.indexes->Partitions()) chosen.of_indexes = MovesOfWholeIndexes(families, core.options);
  return chosen;
}

/// RocksDB can mark tables for compaction itself, but then picks among them by a memory address. Returns true if the
/// next round should go on. Suspends.
bool CompactTables(RocksCore& core, bool with_deletions) {
  ChosenMoves chosen;
  core.InJob(Lane::kCompaction, [&] { chosen = ChooseMoves(core, with_deletions); });
  if (core.indexes->Partitions()) ORRERY_PROBE(core.runtime.probes, "storage.index.partitioned");
  for (const TableMove& move : chosen.of_deletions) {
    if (!MoveTables(core, move)) continue;
    ORRERY_PROBE(core.runtime.probes, "storage.reclaim.deletions_compacted");
    // What stays at the last level is kept by a snapshot, and can wait for the next full round.
    core.compacts_deletions |= move.to_level > move.from_level;
  }
  for (const TableMove& move : chosen.within_level0) {
    if (MoveTables(core, move)) ORRERY_PROBE(core.runtime.probes, "storage.compaction.within_level0");
  }
  bool goes_on = false;
  for (const TableMove& move : chosen.of_indexes) goes_on |= MoveTables(core, move);
  if (goes_on) ORRERY_PROBE(core.runtime.probes, "storage.index.table_rewritten");
  return goes_on;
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
  const uint64_t limit = options.block_cache_bytes;
  const uint64_t wanted = runtime.process.memory().IsTight() ? limit / 8 : limit - std::min(caches.bytes(), limit / 2);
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
  maintenance = runtime.domain.Spawn("engine: maintenance", [this, reclaims_space] {
    const Duration period = reclaims_space ? options.reclaim_after : EngineOptions().reclaim_after;
    DeletionFlusher flusher(*this);
    bool goes_on = true;
    Task compacting;
    for (int round = 0; !reclaims_space || flusher.Run().ok(); round = (round + 1) % kMaintenanceRounds) {
      // Listing the tables holds RocksDB's mutex, so a round does it only for a reason.
      compacts_deletions |= round == 1;
      uint64_t level0_tables = 0;
      Inline([&] { level0_tables = MeasureLoad().backlog.level0_files; });
      if (!compacting.running() &&
          (goes_on || compacts_deletions || indexes->WantsTotal() || level0_tables >= CrowdedLevel0Tables(options))) {
        const bool with_deletions = std::exchange(compacts_deletions, false) && reclaims_space;
        compacting = runtime.domain.Spawn("engine: compactions", [this, with_deletions, &goes_on] {
          goes_on = CompactTables(*this, with_deletions);
        });
      }
      runtime.scheduler.SleepFor(std::max<Duration>(period / kMaintenanceRounds, milliseconds(10)));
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
    core_->InJob(Lane::kCompaction, [&] { borders = CompactionBorders(*core_, family); });
    for (size_t step = 0; step <= borders.size();) {
      const Bytes* first = step == 0 ? nullptr : &borders[step - 1];
      const Bytes* last = step == borders.size() ? nullptr : &borders[step];
      uint64_t bytes = 0;
      core_->InJob(Lane::kCompaction, [&] { bytes = BytesBetween(*core_, family, first, last); });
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
