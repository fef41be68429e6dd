#include "storage/rocks/table_moves.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace orrery {
namespace {

using TableLevel = std::vector<TableFacts>;

/// A table moves down a level if this share of its rows are deletions. Where live rows dilute them, that ends.
constexpr uint64_t kDeletionPercent = 40;
/// A move is worthwhile if it rewrites only this many tables, or at most this many bytes for each byte that it moves or
/// can free.
constexpr uint64_t kCheapCompactionFiles = 2;
constexpr uint64_t kWrittenPerUsefulByteMax = 10;

/// Indexes and filters have priority in half of the block cache, and one of them should fit well into one of its 16
/// shards.
constexpr uint64_t kAllWholeIndexesDivisor = 2;
constexpr uint64_t kOneWholeIndexDivisor = 64;
/// The number of tables that one round of maintenance rewrites for their indexes.
constexpr size_t kRewrittenTablesMax = 4;

/// Adds `table` to `sum`, which describes several tables as one.
void AddTable(const TableFacts& table, TableFacts& sum) {
  if (sum.bytes == 0 || table.first_key < sum.first_key) sum.first_key = table.first_key;
  if (table.last_key > sum.last_key) sum.last_key = table.last_key;
  sum.bytes += table.bytes;
  sum.rows += table.rows;
  sum.deletions += table.deletions;
  sum.blob_bytes += table.blob_bytes;
  sum.is_ingested |= table.is_ingested;
  sum.is_being_compacted |= table.is_being_compacted;
}

/// The sum of the tables of the sorted `level` that overlap `table`.
TableFacts OverlapOf(const TableFacts& table, const TableLevel& level) {
  TableFacts sum;
  auto next = std::ranges::lower_bound(level, table.first_key, {}, &TableFacts::last_key);
  for (; next != level.end() && next->first_key <= table.last_key; ++next) AddTable(*next, sum);
  return sum;
}

/// The next level below `level` that holds a table, or else the last one.
size_t LevelBelow(const FamilyTables& tables, size_t level) {
  size_t below = std::min(level + 1, tables.levels.size() - 1);
  while (below + 1 < tables.levels.size() && tables.levels[below].empty()) ++below;
  return below;
}

bool IsWorthMoving(const TableFacts& moved, const TableFacts& overlap, const FamilyTables& tables,
                   const EngineOptions& options) {
  const uint64_t freed = moved.deletions * (overlap.bytes / (overlap.rows + 1) + 1) +
                         std::min(overlap.blob_bytes, moved.deletions * tables.blob_value_bytes);
  return overlap.bytes <=
         std::max(kCheapCompactionFiles * options.file_bytes, kWrittenPerUsefulByteMax * (moved.bytes + freed));
}

}  // namespace

std::vector<TableMove> MovesOfDeletions(const FamilyTables& tables, const EngineOptions& options) {
  std::vector<TableMove> moves;
  for (size_t level = tables.levels.size(); level-- > 0;) {
    const size_t below = LevelBelow(tables, level);
    const size_t to_level = level > 0 && tables.levels[below].empty() ? level : below;
    TableFacts moved;
    for (auto table = tables.levels[level].rbegin(); table != tables.levels[level].rend(); ++table) {
      // A table leaves level 0 only together with all older ones, whose keys may lie anywhere.
      if (level > 0) moved = {};
      AddTable(*table, moved);
      if (moved.is_being_compacted || table->deletions * 100 < table->rows * kDeletionPercent) continue;
      if (to_level > level && !IsWorthMoving(moved, OverlapOf(moved, tables.levels[below]), tables, options)) continue;
      if (level == 0 && !moves.empty() && moves.back().from_level == 0) moves.pop_back();
      moves.push_back({tables.family, {table->name}, static_cast<int>(level), static_cast<int>(to_level)});
    }
  }
  return moves;
}

uint64_t CrowdedLevel0Tables(const EngineOptions& options) {
  return static_cast<uint64_t>(std::max(2, options.level0_compaction_files - 1));
}

std::vector<TableMove> MovesWithinLevel0(const FamilyTables& tables, const EngineOptions& options) {
  if (tables.levels.front().size() < CrowdedLevel0Tables(options)) return {};
  TableMove move{.family = tables.family, .tables = {}};
  TableFacts all;
  for (const TableFacts& table : tables.levels.front()) {
    AddTable(table, all);
    move.tables.push_back(table.name);
  }
  // An ingested table can be newer than the memtable, whose flush would then be misordered (storage/README.md).
  if (all.is_ingested || all.is_being_compacted) return {};
  if (all.bytes * kWrittenPerUsefulByteMax >= options.level_base_bytes) return {};
  if (IsWorthMoving(all, OverlapOf(all, tables.levels[LevelBelow(tables, 0)]), tables, options)) return {};
  return {move};
}

std::vector<TableMove> MovesOfWholeIndexes(std::span<const FamilyTables> families, const EngineOptions& options) {
  std::vector<TableMove> moves;
  uint64_t kept_bytes = 0;
  for (const FamilyTables& tables : families) {
    // The tables of level 0 leave it by themselves.
    for (size_t level = 1; level < tables.levels.size(); ++level) {
      for (const TableFacts& table : tables.levels[level]) {
        if (table.is_partitioned || table.is_being_compacted) continue;
        if (table.index_bytes <= options.block_cache_bytes / kOneWholeIndexDivisor &&
            kept_bytes + table.index_bytes <= options.block_cache_bytes / kAllWholeIndexesDivisor) {
          kept_bytes += table.index_bytes;
          continue;
        }
        moves.push_back({tables.family, {table.name}, static_cast<int>(level), static_cast<int>(level)});
        if (moves.size() == kRewrittenTablesMax) return moves;
      }
    }
  }
  return moves;
}

}  // namespace orrery
