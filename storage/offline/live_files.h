#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/base/bytes.h"
#include "storage/column_family.h"
#include "storage/offline/stored_path.h"

namespace orrery::offline {

/// A table or blob file that the engine needs, as its manifest describes it.
struct LiveFile {
  std::string name;  ///< The file's name within the engine's folder.
  ColumnFamily family = ColumnFamily::kMeta;
  uint64_t bytes = 0;

  // These fields are set only for a table file.
  int level = 0;
  Bytes first_key;
  Bytes last_key;

  // These fields are set only for a blob file.
  uint64_t blobs = 0;
  uint64_t garbage_blobs = 0;
  uint64_t garbage_bytes = 0;
};

/// Lists the files that the manifest of the data directory names, even damaged or missing ones. They are ordered by
/// column family, with tables by level before blob files. kCorruption if the manifest is damaged or names a log that is
/// missing; kIoError. Blocks.
Result<std::vector<LiveFile>> ListLiveFiles(const StoredPath& directory);

}  // namespace orrery::offline
