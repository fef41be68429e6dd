#pragma once

#include <rocksdb/options.h>

#include "storage/column_family.h"
#include "storage/engine_options.h"

namespace orrery {

/// RocksDB's options, equal in both worlds but for what EngineOptions says. `env` comes from NewWalOrderEnv. Reasons
/// beside each in the source.
rocksdb::DBOptions MakeDbOptions(const EngineOptions& options, rocksdb::Env* env,
                                 std::shared_ptr<rocksdb::Logger> logger);
/// Its tables have whole, pinned indexes and filters, unless TableIndexes wraps their factory. `cache` may be null.
rocksdb::ColumnFamilyOptions MakeFamilyOptions(const EngineOptions& options, ColumnFamily family,
                                               const std::shared_ptr<rocksdb::Cache>& cache);
/// Whether values of this family may lie apart from their keys: EngineOptions::large_value_bytes.
bool HasLargeValues(ColumnFamily family);
/// For every iterator of the engine. The engine writes no range tombstones, and iterators must not look for any: with
/// them, RocksDB 7.8 steps over a table whose first block cannot be read and reports success
/// (docs/internals/decisions/0004). They must also ignore the prefix filters, or a seek silently leaves out the tables
/// that lack its key.
rocksdb::ReadOptions WalkOptions();
std::shared_ptr<rocksdb::Cache> MakeBlockCache(const EngineOptions& options);

}  // namespace orrery
