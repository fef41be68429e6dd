#include "storage/offline/stored_options.h"

#include <rocksdb/convenience.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/options_util.h>

#include <algorithm>
#include <vector>

#include "storage/column_family.h"
#include "storage/offline/read_only_env.h"

namespace orrery::offline {

Result<EngineOptions> ReadStoredOptions(const StoredPath& directory) {
  const std::string what = std::string(kEngineFolder) + "/OPTIONS-*";
  const std::shared_ptr<rocksdb::Env> env = NewReadOnlyEnv(directory);
  rocksdb::ConfigOptions parsing;
  parsing.env = env.get();
  parsing.ignore_unknown_options = true;
  rocksdb::DBOptions db;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  const rocksdb::Status loaded =
      rocksdb::LoadLatestOptions(parsing, directory.Below(kEngineFolder).path, &db, &families);
  ORRERY_RETURN_IF_ERROR(ReadFailure(loaded).Wrap(what));
  if (families.size() != kColumnFamilyCount) return Status(StatusCode::kCorruption, what + ": it is truncated");
  const rocksdb::ColumnFamilyOptions& data = families[static_cast<size_t>(ColumnFamily::kData)].options;
  EngineOptions options;
  options.write_buffer_bytes = data.write_buffer_size;
  options.wal_bytes_max = db.max_total_wal_size;
  options.file_bytes = data.target_file_size_base;
  options.level_base_bytes = data.max_bytes_for_level_base;
  options.large_value_bytes = data.enable_blob_files ? data.min_blob_size : 0;
  options.compress = std::ranges::count(data.compression_per_level, rocksdb::kZSTD) > 0;
  if (data.table_factory == nullptr)
    return Status(StatusCode::kCorruption, what + ": it names an unknown kind of table");
  if (const auto* table = data.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>()) {
    options.block_bytes = table->block_size;
  }
  const Status valid = options.Validate();
  if (!valid.ok()) return Status(StatusCode::kCorruption, what + ": " + std::string(valid.message()));
  return options;
}

}  // namespace orrery::offline
