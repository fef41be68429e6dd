#include "client/backup/retention.h"

#include <map>

namespace orrery::backup {

BackupSummary SummaryOf(const Manifest& manifest, bool finished) {
  BackupSummary summary{.id = manifest.id,
                        .finished = finished,
                        .subject = manifest.Subject(),
                        .history = manifest.HistoryKey(),
                        .taken_ms = manifest.taken_ms,
                        .needs = manifest.Needs()};
  // An unfinished one may yet come to use its parent's chunks.
  if (!finished && !manifest.parent.empty()) summary.needs.insert(manifest.parent);
  return summary;
}

std::vector<std::string> ExpiredBackups(std::span<const BackupSummary> backups, const Retention& retention) {
  std::vector<std::string> expired;
  std::set<std::string> needed = retention.ids;
  std::set<std::string> later_subjects;
  std::map<std::string, uint32_t> later_finished;  // By history.
  for (auto backup = backups.rbegin(); backup != backups.rend(); ++backup) {
    bool is_wanted = later_subjects.insert(backup->subject).second;
    if (backup->finished) {
      is_wanted = later_finished[backup->history]++ < std::max(retention.newest, 1U) ||
                  backup->taken_ms >= retention.taken_from_ms;
    }
    if (is_wanted || needed.contains(backup->id)) {
      needed.insert(backup->needs.begin(), backup->needs.end());
    } else {
      expired.push_back(backup->id);
    }
  }
  return expired;
}

}  // namespace orrery::backup
