#pragma once

#include <cstdint>
#include <string_view>

#include "runtime/base/status.h"

namespace orrery {

class Disk;

/// How long the write-ahead log and the manifest of an engine are at least. Either file, cut at the end of a record,
/// looks whole, so this is kept in a third one, `SYNCED`. That need not be durable or recent: an older or torn one only
/// proves less.
struct SyncedSizes {
  struct File {
    uint64_t number = 0;  ///< In its name.
    uint64_t bytes = 0;
    bool operator==(const File&) const = default;
  };

  File log;
  File manifest;
  uint64_t journal_sequence = 0;  ///< The last group of the journal, if there is one.
  bool operator==(const SyncedSizes&) const = default;
};

/// Overwrites the record in the engine's `folder`, without a sync. The errors of Disk. Blocks.
Status WriteSyncedSizes(Disk& disk, std::string_view folder, const SyncedSizes& sizes);
/// Zeros for what is missing or torn. The errors of Disk. Blocks.
Result<SyncedSizes> ReadSyncedSizes(Disk& disk, std::string_view folder);
/// kCorruption, naming the file, if one that exists is shorter than recorded. The errors of Disk. Blocks.
Status CheckSyncedSizes(Disk& disk, std::string_view folder);

}  // namespace orrery
