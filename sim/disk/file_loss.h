#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/base/function_ref.h"

namespace orrery::sim {

class DirectoryTree;

/// What a power loss took from one file. A byte counts if it is gone or reads differently afterwards.
struct FileLoss {
  std::string path;
  uint64_t synced_bytes = 0;    ///< A Sync had succeeded since they were written.
  uint64_t unsynced_bytes = 0;  ///< The others.
  bool lost_name = false;       ///< The path names no file any more, or an older one.
  bool disk_lies = false;       ///< The disk ignores syncs.

  /// A predicate for people: "lost 512 bytes of FILE that it had synced: its disk ignores fsync".
  std::string ToString() const;
};

/// Calls `lose_power`, and says what that took from the files of `tree`, by path. It copies all their content.
std::vector<FileLoss> MeasureLosses(const DirectoryTree& tree, bool disk_lies, FunctionRef<void()> lose_power);

}  // namespace orrery::sim
