#pragma once

#include <set>
#include <span>

#include "client/backup/manifest.h"

namespace orrery::backup {

/// Which finished backups of each history (Manifest::HistoryKey) are kept. The newest always is.
struct Retention {
  uint32_t newest = 1;                  ///< So many of the latest,
  uint64_t taken_from_ms = UINT64_MAX;  ///< those of this time since 1970 or later,
  std::set<std::string> ids = {};       ///< and these.
};

/// What retention needs to know of a backup.
struct BackupSummary {
  std::string id;
  bool finished = false;
  std::string subject;
  std::string history;  ///< As Manifest::HistoryKey.
  uint64_t taken_ms = 0;
  std::set<std::string> needs = {};  ///< Older backups.
};

BackupSummary SummaryOf(const Manifest& manifest, bool finished);

/// The ids of those of `backups`, which are in order of age, that are not kept, the newest first. Kept are also what a
/// kept one needs, and an unfinished one that no later backup of its subject has replaced. Pure.
std::vector<std::string> ExpiredBackups(std::span<const BackupSummary> backups, const Retention& retention);

}  // namespace orrery::backup
