#pragma once

#include <cstdint>
#include <string>

#include "runtime/base/status.h"
#include "runtime/encryption/master_keys.h"

namespace orrery::inspect {

/// The total size of the directory's files before and after a compaction, in bytes.
struct CompactedBytes {
  uint64_t before = 0;
  uint64_t after = 0;
};

/// Rewrites the tables and blob files of a stopped store or embedded database without deleted and overwritten rows,
/// with the options that it last ran with. It first compares all checksums, then recovers the engine as a start would.
/// Each step is atomic, so it may be killed. Runs an event loop of its own, and blocks until the end.
///
/// With nothing changed: the errors of StoppedDirectory::Open; kCorruption; kWrongTarget if the directory belongs to
/// another user, who could not read the new files. With all data kept: kNoSpace, kIoError.
Result<CompactedBytes> CompactDirectory(const std::string& path, const encryption::Options& keys);

}  // namespace orrery::inspect
