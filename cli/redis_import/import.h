#pragma once

#include "cli/redis_import/connection.h"

namespace orrery::redis_import {

/// The options of `orrery redis-import`.
struct ImportOptions {
  Endpoint source;
  Endpoint target;
  std::vector<int64_t> databases;  ///< Empty: all.
  bool replace = false;            ///< Overwrites the target's keys that differ.
  bool merge = false;              ///< Keys that only the target has are no difference.
  bool delete_extra = false;       ///< Deletes them.
  bool compare_only = false;
  size_t connections = 4;  ///< To each server, with a thread for each pair.
};

/// Copies, then compares, and prints progress and differences. Blocks. kConflict: keys differ.
Status RunImport(const ImportOptions& options);

}  // namespace orrery::redis_import
