#pragma once

#include <cstdint>
#include <string_view>

#include "runtime/base/status.h"

namespace orrery {

class Disk;

/// The sizes up to which an engine's write-ahead log and manifest were synced. Either file looks intact if it is
/// truncated at the end of a record, so the sizes are kept in a third file, `SYNCED`. That file need not be durable or
/// recent: an older or torn one only detects less.
struct SyncedSizes {
  struct File {
    uint64_t number = 0;  ///< The number in the file's name.
    uint64_t bytes = 0;
    bool operator==(const File&) const = default;
  };

  File log;
  File manifest;
  uint64_t journal_sequence = 0;  ///< The number of the journal's last synced group; 0 if there is none.
  bool operator==(const SyncedSizes&) const = default;
};

/// Overwrites `SYNCED` in the engine's `folder`, without a sync. Returns the errors of Disk. Blocks.
Status WriteSyncedSizes(Disk& disk, std::string_view folder, const SyncedSizes& sizes);
/// Reads `SYNCED` in the engine's `folder`. Missing or torn fields are zero. Returns the errors of Disk. Blocks.
Result<SyncedSizes> ReadSyncedSizes(Disk& disk, std::string_view folder);
/// Fails with kCorruption, naming the file, if the log or the manifest exists but is shorter than `SYNCED` records.
/// Also returns the errors of Disk. Blocks.
Status CheckSyncedSizes(Disk& disk, std::string_view folder);

}  // namespace orrery
