#pragma once

#include <rocksdb/compaction_filter.h>

#include <atomic>
#include <memory>
#include <span>

#include "runtime/base/status.h"
#include "storage/dropped_ranges.h"
#include "storage/key_range.h"

/// Removes the rows of dropped ranges from tables, without writing deletions. Internal.
namespace orrery {

struct RocksCore;

/// Gives the compactions of PurgeTables a filter that skips the dropped ranges. Other compactions get none. Put it into
/// the options of every family.
class PurgeFilters final : public rocksdb::CompactionFilterFactory {
 public:
  const char* Name() const override { return "OrreryPurge"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;

  /// Manual compactions skip `dropped` until this is called with null. They all run in Lane::kCompaction, so a job of
  /// that lane that calls this before and after its own compaction affects no other.
  void Use(const DroppedRanges* dropped) { dropped_ = dropped; }

 private:
  std::atomic<const DroppedRanges*> dropped_ = nullptr;
};

/// Whether `range` holds so much that rewriting the tables at its edges is cheaper than deleting its rows one by one.
/// Reads at most a sixty-fourth of EngineOptions::file_bytes. Suspends.
bool IsWorthPurging(RocksCore& core, const KeyRange& range);

/// Removes the tables that lie within `ranges`, and rewrites those at their edges. Some rows may stay, and overwritten
/// or deleted ones may show again, also in snapshots. So nobody may read or write the ranges until their remaining rows
/// are deleted, and the log must not replay earlier changes to them. An error has stopped the store. Suspends.
Status PurgeTables(RocksCore& core, std::span<const KeyRange> ranges);

}  // namespace orrery
