#pragma once

#include <set>
#include <span>

#include "client/backup/manifest.h"

namespace orrery::backup {

/// Selects the finished backups of each history (Manifest::HistoryKey) that are kept: those that any field selects. The
/// newest is always kept.
struct Retention {
  uint32_t newest = 1;                  ///< The number of most recent backups to keep.
  uint64_t taken_from_ms = UINT64_MAX;  ///< Keep the backups taken at or after this time, in milliseconds since 1970.
  std::set<std::string> ids = {};       ///< Keep the backups with these ids.
};

/// What retention needs to know of a backup.
struct BackupSummary {
  std::string id;
  bool finished = false;
  std::string subject;
  std::string history;  ///< The backup's Manifest::HistoryKey.
  uint64_t taken_ms = 0;
  std::set<std::string> needs = {};  ///< The ids of the older backups that this one depends on.
};

BackupSummary SummaryOf(const Manifest& manifest, bool finished);

/// Returns the ids of the backups that may be removed, the newest first. `backups` must be sorted with the oldest
/// first. Besides those that `retention` selects, it keeps the backups that a kept one needs, and an unfinished one
/// that no later backup of its subject has replaced. Pure.
std::vector<std::string> ExpiredBackups(std::span<const BackupSummary> backups, const Retention& retention);

}  // namespace orrery::backup
