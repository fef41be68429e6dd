#pragma once

#include "client/backup/job.h"
#include "client/backup/repository.h"

namespace orrery::backup {

/// The number of rows in a backup, and their sizes.
struct BackupSizes {
  uint64_t rows = 0;
  uint64_t bytes = 0;  ///< The uncompressed size of all rows.
  /// The stored size of the backup's own chunks, without those that it shares with older ones.
  uint64_t added_bytes = 0;
};
BackupSizes SizesOf(const Manifest& manifest);

/// Reads every row that a restore would, from the backup and those it needs, and checks it against the manifest.
/// kCorruption names what is missing or damaged. Suspends.
Status VerifyBackup(Runtime& runtime, Repository& repository, const Manifest& manifest, const JobOptions& options);

}  // namespace orrery::backup
