#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "runtime/base/bytes.h"
#include "storage/column_family.h"
#include "storage/engine_options.h"

/// Chooses the compactions that the engine runs besides RocksDB's own. The functions are pure, and take time roughly in
/// proportion to the number of tables. Internal.
namespace orrery {

/// What the manifest and its properties say of one table.
struct TableFacts {
  std::string name;
  Bytes first_key;
  Bytes last_key;
  uint64_t bytes = 0;
  uint64_t rows = 0;  ///< The number of rows, including deletions.
  uint64_t deletions = 0;
  uint64_t blob_bytes = 0;   ///< The size of its values that lie in blob files.
  uint64_t index_bytes = 0;  ///< The size of its index and filter.
  bool is_partitioned = false;
  bool is_ingested = false;
  bool is_being_compacted = false;
};

/// The tables of one column family.
struct FamilyTables {
  ColumnFamily family = ColumnFamily::kMeta;
  /// All levels, including empty ones. Level 0 begins with its newest table, and the others are sorted by key.
  std::vector<std::vector<TableFacts>> levels;
  uint64_t blob_value_bytes = 0;  ///< The highest average size of a value in any of its blob files; 0 without them.
};

/// One call of CompactFiles. RocksDB adds the overlapping tables of the levels down to `to_level`.
struct TableMove {
  ColumnFamily family = ColumnFamily::kMeta;
  std::vector<std::string> tables;
  int from_level = 0;
  int to_level = 0;
};

/// Returns the moves of tables that consist largely of deletions, where they may free enough to pay for the move.
std::vector<TableMove> MovesOfDeletions(const FamilyTables& tables, const EngineOptions& options);

/// The number of tables in level 0 from which MovesWithinLevel0 may have work.
uint64_t CrowdedLevel0Tables(const EngineOptions& options);
/// Returns at most one move, which merges the tables of level 0 with each other if they are small. Otherwise RocksDB
/// would soon merge them with everything between their keys in the next level, however few rows they have.
std::vector<TableMove> MovesWithinLevel0(const FamilyTables& tables, const EngineOptions& options);

/// Returns the next few moves that rewrite a table in place because its index and filter are not partitioned, and would
/// keep displacing others from the block cache.
std::vector<TableMove> MovesOfWholeIndexes(std::span<const FamilyTables> families, const EngineOptions& options);

}  // namespace orrery
