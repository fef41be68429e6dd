#include "storage/rocks/table_purge.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "storage/rocks/rocks_core.h"
#include "storage/rocks/rocks_options.h"

namespace orrery {
namespace {

/// A range is worth purging if it holds at least this part of a table.
constexpr uint64_t kTablePartsMax = 64;
/// Or if a walk passes so many deleted or overwritten rows in a row.
constexpr uint64_t kHiddenRowsMax = 4096;
constexpr TunableSize kTablesPerStep("size.storage.purged_tables", 64);
/// Tables that another compaction has taken are waited for. After all passes, their rows are deleted one by one.
constexpr int kPassesMax = 600;
constexpr Duration kPassPause = milliseconds(100);

/// Skipping is a seek, so a table that lies within a range is not read. RocksDB does read tables that refer to large
/// values, because it has to count those as garbage.
class SkippingFilter final : public rocksdb::CompactionFilter {
 public:
  SkippingFilter(const DroppedRanges& dropped, ColumnFamily family) : dropped_(dropped), family_(family) {}

  const char* Name() const override { return "OrreryPurge"; }

  Decision FilterV2(int /*level*/, const rocksdb::Slice& key, ValueType /*type*/, const rocksdb::Slice& /*value*/,
                    std::string* /*new_value*/, std::string* skip_until) const override {
    return Decide(ToView(key), *skip_until);
  }
  Decision FilterBlobByKey(int /*level*/, const rocksdb::Slice& key, std::string* /*new_value*/,
                           std::string* skip_until) const override {
    return Decide(ToView(key), *skip_until);
  }

 private:
  Decision Decide(ByteView key, std::string& skip_until) const {
    const KeySpan* const span = dropped_.From(family_, key);
    if (span == nullptr || key < span->begin) return Decision::kKeep;
    skip_until = span->end.empty() ? std::string(key.size() + 1, '\xff') : span->end;
    return Decision::kRemoveAndSkipUntil;
  }

  const DroppedRanges& dropped_;
  const ColumnFamily family_;
};

/// Whether the range holds more than `bytes_max` bytes of rows. Many deletions, and damage, count as more. Suspends.
bool HoldsMoreThan(RocksCore& core, const KeyRange& range, uint64_t bytes_max) {
  bool holds_more = false;
  core.InJob(Lane::kBackground, [&] {
    rocksdb::ReadOptions read = WalkOptions();
    const rocksdb::Slice upper = ToSlice(range.end);
    if (!range.end.empty()) read.iterate_upper_bound = &upper;
    read.fill_cache = false;
    read.max_skippable_internal_keys = kHiddenRowsMax;
    const std::unique_ptr<rocksdb::Iterator> rows(core.db->NewIterator(read, core.Handle(range.family)));
    uint64_t bytes = 0;
    for (rows->Seek(ToSlice(range.begin)); rows->Valid(); rows->Next()) {
      bytes += 1 + rows->key().size() + rows->value().size();
      if (bytes > bytes_max) break;
    }
    holds_more = rows->Valid() || !rows->status().ok();
  });
  return holds_more;
}

/// Purges the ranges of one family. It goes from the last level upwards, and rewrites each table within its level, so
/// that no more is written than the edges of the ranges.
class FamilyPurge {
 public:
  FamilyPurge(RocksCore& core, const DroppedRanges& dropped, ColumnFamily family)
      : core_(core), dropped_(dropped), family_(family) {
    for (const KeySpan& span : dropped.spans(family)) left_.push_back({family, span.begin, span.end});
  }

  Status Run() {
    for (int pass = 0; pass < kPassesMax && !left_.empty(); ++pass) {
      if (pass > 0) core_.runtime.scheduler.SleepFor(kPassPause);
      has_tried_ = false;
      for (size_t level = ListTables().levels.size() - 1; level > 0; --level) {
        ORRERY_RETURN_IF_ERROR(PurgeLevel(level));
      }
      std::erase_if(left_, [&](const KeyRange& range) { return !IsWorthPurging(core_, range); });
      if (!left_.empty()) ORRERY_RETURN_IF_ERROR(PurgeLevel(0));
      if (!has_tried_) break;
    }
    return Status::Ok();
  }

 private:
  using Tables = std::vector<std::string>;

  rocksdb::ColumnFamilyMetaData ListTables() {
    rocksdb::ColumnFamilyMetaData tables;
    core_.InJob(Lane::kBackground, [&] { core_.db->GetColumnFamilyMetaData(core_.Handle(family_), &tables); });
    return tables;
  }

  Status PurgeLevel(size_t level) {
    if (left_.empty()) return Status::Ok();
    const rocksdb::ColumnFamilyMetaData tables = ListTables();
    const std::vector<Tables> steps = StepsFor(tables.levels.at(level));
    // The tables of level 0 overlap each other, and RocksDB 7.8 may misorder them if they are rewritten there.
    size_t to_level = std::max<size_t>(level, 1);
    while (to_level + 1 < tables.levels.size() && tables.levels[to_level].files.empty()) ++to_level;
    for (const Tables& step : steps) ORRERY_RETURN_IF_ERROR(Rewrite(step, to_level));
    if (!steps.empty()) std::erase_if(left_, [&](const KeyRange& range) { return !HoldsMoreThan(core_, range, 0); });
    return Status::Ok();
  }

  /// Whole tables go first, because they need no free space. Each edge is rewritten alone, so that no new table spans a
  /// range and keeps the tables of a snapshot out of its level.
  std::vector<Tables> StepsFor(const rocksdb::LevelMetaData& level) {
    const DroppedRanges left(left_);
    std::vector<Tables> whole;
    std::vector<Tables> edges;
    bool continues_step = false;
    for (const rocksdb::SstFileMetaData& table : level.files) {
      const KeySpan* const span = left.From(family_, table.smallestkey);
      const bool is_due = span != nullptr && span->begin <= table.largestkey && !done_.contains(table.file_number);
      has_tried_ |= is_due;
      if (!is_due || table.being_compacted) {
        continues_step = false;
        continue;
      }
      const bool is_whole = level.level > 0 && span->Contains(table.smallestkey) && span->Contains(table.largestkey);
      if (is_whole && (!continues_step || kTablesPerStep.ReachedBy(whole.back().size()))) whole.emplace_back();
      if (!is_whole && (level.level > 0 || edges.empty())) edges.emplace_back();
      (is_whole ? whole : edges).back().push_back(table.name);
      continues_step = is_whole;
    }
    if (!whole.empty()) ORRERY_PROBE(core_.runtime.probes, "storage.drop.whole_tables");
    if (!edges.empty()) ORRERY_PROBE(core_.runtime.probes, "storage.drop.edges");
    whole.insert(whole.end(), edges.begin(), edges.end());
    return whole;
  }

  Status Rewrite(const Tables& tables, size_t to_level) {
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kDisableCompressionOption;  // As configured for the level.
    options.output_file_size_limit = core_.options.file_bytes;
    Tables written;
    rocksdb::Status status;
    core_.InJob(Lane::kCompaction, [&] {
      core_.purge_filters->Use(&dropped_);
      status = core_.db->CompactFiles(options, core_.Handle(family_), tables, static_cast<int>(to_level), -1, &written);
      core_.purge_filters->Use(nullptr);
    });
    // A table that lacks room or is damaged stays as it is. After other refusals, another compaction has taken it.
    const bool was_stopped = core_.compaction_guard->IsStop(status);
    for (const std::string& path : was_stopped ? tables : written) done_.insert(NumberOfTable(path));
    const bool has_failed = !was_stopped && (status.IsIOError() || status.IsCorruption());
    return has_failed ? core_.WriteStatus(FromRocks(status), "dropping a range") : Status::Ok();
  }

  static uint64_t NumberOfTable(const std::string& path) { return std::stoull(path.substr(path.rfind('/') + 1)); }

  RocksCore& core_;
  const DroppedRanges& dropped_;
  const ColumnFamily family_;
  std::vector<KeyRange> left_;  ///< The ranges that still hold rows.
  std::set<uint64_t> done_;     ///< The numbers of the tables that this purge has written or given up.
  bool has_tried_ = false;      ///< This pass has found a table to rewrite.
};

}  // namespace

std::unique_ptr<rocksdb::CompactionFilter> PurgeFilters::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  const DroppedRanges* const dropped = context.is_manual_compaction ? dropped_.load() : nullptr;
  if (dropped == nullptr) return nullptr;
  return std::make_unique<SkippingFilter>(*dropped, static_cast<ColumnFamily>(context.column_family_id));
}

bool IsWorthPurging(RocksCore& core, const KeyRange& range) {
  // Legal: any range may be purged.
  const bool is_eager = core.runtime.probes.Buggify("storage.drop.purges_few_rows", 0.8);
  return HoldsMoreThan(core, range, is_eager ? 0 : core.options.file_bytes / kTablePartsMax);
}

Status PurgeTables(RocksCore& core, std::span<const KeyRange> ranges) {
  const WritePacer::Hurry hurry(core.pacer);
  const DroppedRanges dropped(ranges);
  for (const ColumnFamily family : kReplicatedFamilies) {
    ORRERY_RETURN_IF_ERROR(FamilyPurge(core, dropped, family).Run());
  }
  return Status::Ok();
}

}  // namespace orrery
