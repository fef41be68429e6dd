#include <map>
#include <string_view>

#include "embedded/database_impl.h"

// Statistics, limits and compaction.

namespace orrery {
namespace {

void ReadEngineFigures(Engine& engine, DatabaseStatistics& statistics) {
  std::map<std::string_view, uint64_t> sums;
  for (const EngineFigure& figure : engine.Figures()) sums[figure.name] += figure.value;
  statistics.cache_hits = sums["block_cache_hits"];
  statistics.cache_misses = sums["block_cache_misses"];
  statistics.filter_hits = sums["filter_negatives"];
  const uint64_t positives = sums["filter_positives"];
  statistics.filter_misses = positives - std::min(positives, sums["filter_true_positives"]);
  statistics.buffered_bytes = sums["memtable_bytes"];
  statistics.unflushed_buffers = sums["unflushed_memtables"];
  statistics.compaction_backlog_bytes = sums["pending_compaction_bytes"];
  statistics.file_bytes = sums["table_bytes"];
  statistics.large_value_bytes = sums["blob_bytes"];
  statistics.large_value_garbage_bytes = sums["blob_garbage_bytes"];
}

uint64_t BytesOfFamily(Engine& engine, const std::string& family) {
  const auto bytes_of = [&engine](const embedded::Bounds& bounds) {
    return engine.ApproximateBytes({ColumnFamily::kData, bounds.begin, bounds.end});
  };
  const uint64_t versioned = bytes_of(embedded::VersionedBounds(family, {}));
  if (!family.empty()) return versioned + bytes_of(embedded::StoredBounds(family, {}));
  const embedded::Bounds reserved = embedded::BoundsOfPrefix(embedded::kReservedPrefix);
  return versioned + bytes_of({"", reserved.begin}) + bytes_of({reserved.end, ""});
}

}  // namespace

Result<DatabaseStatistics> Database::Statistics() const {
  DatabaseStatistics statistics;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> families, Families());
  for (const std::string& name : families) statistics.families.try_emplace(name);
  impl_->family.use->traffic.Report(impl_->family.use->is_reserved, statistics);
  ORRERY_RETURN_IF_ERROR(impl_->open->loop->Run([&statistics](embedded::Core& core) {
    ReadEngineFigures(core.engine(), statistics);
    for (auto& [name, family] : statistics.families) family.bytes = BytesOfFamily(core.engine(), name);
    return Status::Ok();
  }));
  return statistics;
}

Status Database::LimitKey(std::string_view key, uint32_t per_second) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes stored, impl_->family.StoredKey(key));
  return impl_->family.use->traffic.LimitKey(stored, per_second);
}

void Database::LimitHotKeys(uint32_t per_second) {
  impl_->family.use->traffic.LimitHotKeys(per_second);
}

Status Database::Compact() {
  const std::lock_guard lock(impl_->open->compacting);
  return impl_->open->loop->Run([](embedded::Core& core) { return core.Compact(); });
}

}  // namespace orrery
