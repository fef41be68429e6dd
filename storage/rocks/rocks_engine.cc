#include "storage/rocks/rocks_engine.h"

#include <rocksdb/statistics.h>

#include <algorithm>
#include <tuple>

#include "runtime/base/probe.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/stage_times.h"
#include "storage/cache/gap_iterator.h"
#include "storage/cache/read_cache_audit.h"
#include "storage/cache/version_keys.h"
#include "storage/rocks/rocks_engine_impl.h"
#include "storage/rocks/rocks_import.h"
#include "storage/rocks/rocks_iterator.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/table_summary.h"

namespace orrery {
namespace {

constexpr std::pair<const char*, rocksdb::Tickers> kCountedHits[] = {
    {"block_cache_hits", rocksdb::BLOCK_CACHE_HIT},
    {"block_cache_misses", rocksdb::BLOCK_CACHE_MISS},
    {"filter_negatives", rocksdb::BLOOM_FILTER_USEFUL},
    {"filter_positives", rocksdb::BLOOM_FILTER_FULL_POSITIVE},
    {"filter_true_positives", rocksdb::BLOOM_FILTER_FULL_TRUE_POSITIVE},
};

/// One lookup, inside RocksDB.
rocksdb::Status Lookup(RocksCore& core, const rocksdb::Snapshot* snapshot, ColumnFamily family, ByteView key,
                       Bytes* value) {
  rocksdb::ReadOptions read;
  read.snapshot = snapshot;
  rocksdb::PinnableSlice pinned;
  const rocksdb::Status status = core.db->Get(read, core.Handle(family), ToSlice(key), &pinned);
  if (status.ok()) value->assign(pinned.data(), pinned.size());
  return status;
}

Result<std::optional<Bytes>> Answer(RocksCore& core, const rocksdb::Status& status, Bytes value) {
  if (status.ok()) return std::optional<Bytes>(std::move(value));
  if (status.IsNotFound()) return std::optional<Bytes>();
  return core.ReadStatus(status);
}

/// Points into `range`.
rocksdb::Range RangeForGuess(const KeyRange& range) {
  // RocksDB wants an end. Nothing sorts behind this one that a guess would miss.
  static constexpr ByteView kFarEnd("\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff", 16);
  return {ToSlice(range.begin), ToSlice(range.end.empty() ? kFarEnd : ByteView(range.end))};
}

/// One for all reads between two writes.
std::shared_ptr<const rocksdb::Snapshot> SharePresent(RocksCore& core) {
  const auto release = [&core](const rocksdb::Snapshot* snapshot) {
    core.Inline([&] { core.db->ReleaseSnapshot(snapshot); });
  };
  if (core.present != nullptr) return core.present;
  const rocksdb::Snapshot* snapshot = nullptr;
  core.Inline([&] { snapshot = core.db->GetSnapshot(); });
  core.present.reset(snapshot, release);
  return core.present;
}

bool IsDropped(const DroppedRanges* dropped, ColumnFamily family, ByteView key) {
  return dropped != nullptr && dropped->Contains(family, key);
}

}  // namespace

std::optional<Result<std::optional<Bytes>>> RocksTryGet(RocksCore& core, const rocksdb::Snapshot* snapshot,
                                                        ColumnFamily family, ByteView key) {
  rocksdb::Status status;
  Bytes value;
  ++core.read_steps;
  ++core.lookups;
  if (!core.TryInline([&] { status = Lookup(core, snapshot, family, key, &value); })) return std::nullopt;
  if (!status.ok() && !status.IsNotFound()) return std::nullopt;  // The read that may wait judges every failure.
  return Answer(core, status, std::move(value));
}

Result<std::optional<Bytes>> RocksGet(RocksCore& core, const rocksdb::Snapshot* snapshot, ColumnFamily family,
                                      ByteView key) {
  const uint64_t blocks_before = core.page_cache_reads;
  if (auto answer = RocksTryGet(core, snapshot, family, key)) {
    if (core.page_cache_reads != blocks_before) YieldAfterWork();
    return std::move(*answer);
  }
  ORRERY_PROBE(core.runtime.probes, "storage.engine.cold_get");
  rocksdb::Status status;
  Bytes value;
  const ScopedStage stage("disk read");
  core.InReadJob([&] { status = Lookup(core, snapshot, family, key, &value); });
  return Answer(core, status, std::move(value));
}

Status RocksScanNow(RocksCore& core, const rocksdb::Snapshot* snapshot, const KeyRange& range,
                    FunctionRef<bool(ByteView, ByteView)> visit) {
  rocksdb::Status status;
  core.Inline([&] {
    rocksdb::ReadOptions read = WalkOptions();
    read.snapshot = snapshot;
    const rocksdb::Slice upper = ToSlice(range.end);
    if (!range.end.empty()) read.iterate_upper_bound = &upper;
    const std::unique_ptr<rocksdb::Iterator> rows(core.db->NewIterator(read, core.Handle(range.family)));
    for (rows->Seek(ToSlice(range.begin)); rows->Valid(); rows->Next()) {
      if (!visit(ToView(rows->key()), ToView(rows->value()))) return;
    }
    status = rows->status();
  });
  return core.ReadStatus(status);
}

RocksSnapshot::RocksSnapshot(RocksCore& core) : core_(core), pin_(SharePresent(core)) {
  ++core_.open_snapshots;
}

RocksSnapshot::~RocksSnapshot() {
  pin_.reset();
  --core_.open_snapshots;
}

Result<std::optional<Bytes>> RocksSnapshot::Get(ColumnFamily family, ByteView key) {
  if (IsDropped(dropped(), family, key)) return std::optional<Bytes>();
  return RocksGet(core_, snapshot_, family, key);
}

std::optional<Result<std::optional<Bytes>>> RocksSnapshot::TryGet(ColumnFamily family, ByteView key) {
  if (IsDropped(dropped(), family, key)) return Result<std::optional<Bytes>>(std::optional<Bytes>());
  return RocksTryGet(core_, snapshot_, family, key);
}

std::unique_ptr<EngineIterator> RocksSnapshot::NewIterator(const KeyRange& range) {
  return NewIteratorAround(dropped(), range, [this](const KeyRange& part) {
    return std::make_unique<RocksIterator>(core_, part, snapshot_);
  });
}

std::unique_ptr<EngineIterator> RocksSnapshot::NewScan(const KeyRange& range, uint64_t at) {
  KnownGaps* const gaps = core_.caches.gaps(range.family);
  if (gaps == nullptr) return NewIterator(range);
  return NewIteratorAround(dropped(), range, [this, gaps, at](const KeyRange& part) {
    return std::make_unique<GapIterator>(core_, *gaps, part, snapshot_, KnownGaps::View{sequence_, at});
  });
}

bool RocksSnapshot::HasDroppedVersions(ByteView row_key) const {
  return dropped_ != nullptr && dropped_->Overlaps({ColumnFamily::kWrite, Bytes(row_key), BehindVersions(row_key)});
}

std::unique_ptr<EngineIterator> RocksSnapshot::NewRecentScan(const KeyRange& range, uint64_t after) {
  ORRERY_ASSERT(range.family == ColumnFamily::kWrite);
  return NewIteratorWithout(range, [after](const rocksdb::TableProperties& table) {
    return NewestIn(table.user_collected_properties) <= after;
  });
}

std::unique_ptr<EngineIterator> RocksSnapshot::NewIteratorWithout(const KeyRange& range, TableTest is_skipped) {
  return NewIteratorAround(dropped(), range, [this, is_skipped = std::move(is_skipped)](const KeyRange& part) {
    auto rows = std::make_unique<RocksIterator>(core_, part, snapshot_);
    rows->SkipTables(is_skipped);
    return rows;
  });
}

Result<SampledRange> RocksSnapshot::Sample(const KeyRange& range) {
  const std::vector<KeyRange> parts = dropped_ == nullptr ? std::vector{range} : dropped_->PartsLeft(range);
  std::vector<RowSample> samples;
  rocksdb::Status status;
  core_.InReadJob([&] {
    const rocksdb::Range asked = RangeForGuess(range);
    rocksdb::TablePropertiesCollection tables;
    status = core_.db->GetPropertiesOfTablesInRange(core_.Handle(range.family), &asked, 1, &tables);
    for (const auto& [name, table] : tables) {
      for (const KeyRange& part : parts) AddSamples(table->user_collected_properties, part, samples);
    }
    // The tables come in the order of a hash, which must not reach the caller.
    std::ranges::sort(samples, {}, [](const RowSample& sample) {
      return std::tie(sample.last, sample.after, sample.bytes, sample.puts, sample.deletions);
    });
  });
  ORRERY_RETURN_IF_ERROR(core_.ReadStatus(status));
  auto rest = NewIteratorWithout(
      range, [](const rocksdb::TableProperties& table) { return HasSamples(table.user_collected_properties); });
  return SampledRange{.samples = std::move(samples), .rest = std::move(rest)};
}

Result<std::optional<EngineVersion>> RocksSnapshot::GetNewest(ByteView row_key) {
  if (HasDroppedVersions(row_key)) return EngineSnapshot::GetNewest(row_key);
  if (const std::optional<EngineVersion>* const known = core_.caches.newest().Find(row_key, sequence_)) {
    ORRERY_PROBE(core_.runtime.probes, "storage.newest_version.cached");
    AuditNewest(core_, snapshot_, row_key, *known, false);
    return *known;
  }
  Result<std::optional<EngineVersion>> version = RocksIterator::ReadNewest(core_, snapshot_, row_key);
  if (!version.ok()) return version;
  AuditNewest(core_, snapshot_, row_key, *version, false);
  core_.caches.newest().Remember(row_key, *version, sequence_);
  return version;
}

const CachedKey* RocksSnapshot::TryGetNewestUnlocked(ByteView row_key) {
  if (HasDroppedVersions(row_key) || IsDropped(dropped(), ColumnFamily::kLock, row_key)) return nullptr;
  const CachedKey* const cached = core_.caches.newest().FindUnlocked(row_key, sequence_, [&] {
    const auto lock = TryGet(ColumnFamily::kLock, row_key);
    return lock && lock->ok() && !lock->value();
  });
  if (cached != nullptr) AuditNewest(core_, snapshot_, row_key, cached->newest, true);
  return cached;
}

Status RocksSnapshot::ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) {
  if (dropped_ == nullptr) return RocksScanNow(core_, snapshot_, range, visit);
  bool goes_on = true;
  const auto visit_and_note = [&](ByteView key, ByteView value) { return goes_on = visit(key, value); };
  for (const KeyRange& part : dropped_->PartsLeft(range)) {
    if (goes_on) ORRERY_RETURN_IF_ERROR(RocksScanNow(core_, snapshot_, part, visit_and_note));
  }
  return Status::Ok();
}

// Only snapshots know of dropped ranges, so they serve the reads of the replicated families.
Result<std::optional<Bytes>> RocksEngine::Get(ColumnFamily family, ByteView key) {
  if (IsReplicated(family)) return RocksSnapshot(*core_).Get(family, key);
  if (const Bytes* const value = core_->journal.FindDeferred(family, key)) return std::optional(*value);
  return RocksGet(*core_, nullptr, family, key);
}

std::optional<Result<std::optional<Bytes>>> RocksEngine::TryGet(ColumnFamily family, ByteView key) {
  if (IsReplicated(family)) return RocksSnapshot(*core_).TryGet(family, key);
  if (const Bytes* const value = core_->journal.FindDeferred(family, key)) {
    return Result<std::optional<Bytes>>(std::optional(*value));
  }
  return RocksTryGet(*core_, nullptr, family, key);
}

std::unique_ptr<EngineIterator> RocksEngine::NewIterator(const KeyRange& range) {
  const auto state = std::make_shared<RocksSnapshot>(*core_);
  return NewIteratorOverParts({range}, [state](const KeyRange& whole) { return state->NewIterator(whole); });
}

Status RocksEngine::ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) {
  return IsReplicated(range.family) ? RocksSnapshot(*core_).ScanNow(range, visit) : core_->log->ScanNow(range, visit);
}

Result<std::vector<Bytes>> RocksEngine::ReadEntries(RegionId region, LogIndex begin, LogIndex end, size_t bytes_max) {
  Result<std::vector<Bytes>> held = core_->journal.ReadHeldEntries(region, begin, end, bytes_max);
  if (!held.ok() || !held->empty()) return held;
  return Engine::ReadEntries(region, begin, end, bytes_max);
}

std::unique_ptr<EngineSnapshot> RocksEngine::TakeSnapshot() {
  return std::make_unique<RocksSnapshot>(*core_);
}

Result<std::unique_ptr<RangeImport>> RocksEngine::BeginImport(ByteView import_key, std::span<const KeyRange> ranges) {
  return BeginRocksImport(*core_, import_key, ranges);
}

uint64_t RocksEngine::ApproximateBytes(const KeyRange& range) {
  uint64_t bytes = 0;
  if (const auto dropped = core_->drops.dropped(); dropped != nullptr && dropped->Overlaps(range)) {
    for (const KeyRange& part : dropped->PartsLeft(range)) bytes += ApproximateBytes(part);
    return bytes;
  }
  const auto estimate = [&] {
    const rocksdb::Range asked = RangeForGuess(range);
    rocksdb::SizeApproximationOptions what;
    what.include_memtables = true;
    what.include_files = true;
    core_->db->GetApproximateSizes(what, core_->Handle(range.family), &asked, 1, &bytes).PermitUncheckedError();
    if (!HasLargeValues(range.family)) return;
    rocksdb::TablePropertiesCollection tables;  // In no order, which a sum does not mind.
    core_->db->GetPropertiesOfTablesInRange(core_->Handle(range.family), &asked, 1, &tables).PermitUncheckedError();
    for (const auto& [name, table] : tables) {
      bytes += BlobBytesIn(table->user_collected_properties, range.begin, range.end);
    }
  };
  if (!core_->TryInline(estimate)) core_->InReadJob(estimate);
  return bytes;
}

std::vector<EngineFigure> RocksEngine::Figures() {
  using Properties = rocksdb::DB::Properties;
  const std::pair<const char*, const std::string*> of_family[] = {
      {"keys_estimate", &Properties::kEstimateNumKeys},
      {"memtable_bytes", &Properties::kSizeAllMemTables},
      {"table_bytes", &Properties::kTotalSstFilesSize},
      {"blob_bytes", &Properties::kTotalBlobFileSize},
      {"blob_garbage_bytes", &Properties::kLiveBlobFileGarbageSize},
      {"pending_compaction_bytes", &Properties::kEstimatePendingCompactionBytes},
      {"unflushed_memtables", &Properties::kNumImmutableMemTable},
      {"write_stopped", &Properties::kIsWriteStopped},
  };
  const std::pair<const char*, const std::string*> of_all[] = {
      {"block_cache_bytes", &Properties::kBlockCacheUsage},
      {"running_compactions", &Properties::kNumRunningCompactions},
      {"running_flushes", &Properties::kNumRunningFlushes},
  };
  std::vector<EngineFigure> figures;
  core_->Inline([&] {
    const auto add = [&](const char* name, const char* family_name, ColumnFamily family, const std::string& property) {
      uint64_t value = 0;
      if (!core_->db->GetIntProperty(core_->Handle(family), property, &value)) return;  // No cache, say.
      figures.push_back(EngineFigure{.name = name, .family = family_name, .value = value});
    };
    for (int i = 0; i < kColumnFamilyCount; ++i) {
      const auto family = static_cast<ColumnFamily>(i);
      for (const auto& [name, property] : of_family) add(name, ColumnFamilyName(family).data(), family, *property);
    }
    for (const auto& [name, property] : of_all) add(name, "", ColumnFamily::kMeta, *property);
    if (!core_->options.counts_hits) return;
    const std::shared_ptr<rocksdb::Statistics> counted = core_->db->GetDBOptions().statistics;
    for (const auto& [name, ticker] : kCountedHits)
      figures.push_back({.name = name, .value = counted->getTickerCount(ticker)});
  });
  figures.push_back({.name = "unfinished_drops", .value = core_->drops.size()});
  figures.push_back({.name = "read_steps", .value = core_->read_steps});
  figures.push_back({.name = "read_cache_bytes", .value = core_->caches.bytes()});
  figures.push_back({.name = "lookups", .value = core_->lookups});
  figures.push_back({.name = "page_cache_reads", .value = core_->page_cache_reads});
  figures.push_back({.name = "read_jobs", .value = core_->read_jobs.begun});
  figures.push_back({.name = "paced_microseconds", .value = core_->pacer.paused_micros()});
  figures.push_back({.name = "written_rows", .value = core_->written_rows});
  core_->log->AddFigures(figures);
  return figures;
}

Status RocksEngine::Flush() {
  return core_->log->Empty(false);
}

}  // namespace orrery
