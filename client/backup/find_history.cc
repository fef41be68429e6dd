#include "client/backup/find_history.h"

#include <algorithm>
#include <map>
#include <ranges>

#include "client/backup/change_log.h"
#include "client/history_witness.h"
#include "runtime/base/probe.h"

namespace orrery::backup {
namespace {

/// How far a history at a location reaches. A moment without a timestamp stands for none.
struct HistoryEnd {
  uint64_t id = 0;
  Moment backup;
  Moment change;
  uint64_t backup_saved_ms = 0;  ///< Zero if that backup is unfinished.
};

/// Skips damaged intervals. Blocks.
Result<Moment> LatestChange(const ChangeLog& log) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<IntervalName> names, log.List());
  std::ranges::stable_sort(names, {}, &IntervalName::to);  // The intervals of two followers overlap.
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    const Result<Interval> interval = log.Load(*name);
    if (interval.code() == StatusCode::kCorruption) continue;
    ORRERY_RETURN_IF_ERROR(interval.status());
    return Moment{.at = interval->to, .era = interval->era};
  }
  return Moment();
}

/// The latest first. Unfinished backups count, because they may still be finished. Blocks.
Result<std::vector<HistoryEnd>> LoadHistoryEnds(Repository& repository, const Manifest& wanted) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, repository.List());
  std::map<uint64_t, HistoryEnd> backups;
  for (const BackupName& name : names) {
    const Result<Manifest> manifest = repository.Load(name);
    const StatusCode code = manifest.code();
    // A backup that was unfinished a moment ago has another name now.
    if (code == StatusCode::kNotFound)
      return Status(StatusCode::kUnavailable, "backup " + name.id + " has just changed");
    if (code == StatusCode::kCorruption || code == StatusCode::kVersionMismatch) continue;
    ORRERY_RETURN_IF_ERROR(manifest.status());
    if (!manifest->HasSameKeysAs(wanted)) continue;
    HistoryEnd& end = backups[manifest->history];
    if (manifest->at < end.backup.at) continue;
    end.backup = {.at = manifest->at, .era = manifest->era};
    end.backup_saved_ms = name.finished ? manifest->saved_ms : 0;
  }
  std::vector<HistoryEnd> ends;
  for (auto& [id, end] : backups) {
    end.id = id;
    ORRERY_ASSIGN_OR_RETURN(end.change, LatestChange(ChangeLog(repository, wanted.source, wanted.scope, id)));
    // The writer of a later change has judged that backup, whose era the cluster may have forgotten by now.
    if (end.backup_saved_ms != 0 && end.backup_saved_ms < PhysicalMs(end.change.at)) end.backup = {};
    ends.push_back(end);
  }
  std::ranges::stable_sort(ends, std::greater(),
                           [](const HistoryEnd& end) { return std::max(end.backup.at, end.change.at); });
  return ends;
}

}  // namespace

Result<HistoryChoice> FindHistory(Cluster& cluster, Repository& repository, const std::string& source,
                                  const std::vector<KeySpan>& scope) {
  if (cluster.pd() == nullptr) return HistoryChoice();
  Manifest wanted;
  wanted.source = source;
  wanted.scope = scope;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<HistoryEnd> ends,
                          OffLoop(cluster.runtime(), [&] { return LoadHistoryEnds(repository, wanted); }));
  bool lacks_eras = false;
  for (const HistoryEnd& end : ends) {
    Result<Moment> present = CheckMoment(*cluster.pd(), end.backup, cluster.Soon());
    if (present.ok()) present = CheckMoment(*cluster.pd(), end.change, cluster.Soon());
    if (present.ok()) return HistoryChoice{.id = end.id, .present = *present};
    if (present.code() == StatusCode::kCompacted) continue;
    if (present.code() != StatusCode::kVersionMismatch) return present.status();
    lacks_eras = true;
  }
  ORRERY_ASSIGN_OR_RETURN(const Moment present, CheckMoment(*cluster.pd(), {}, cluster.Soon()));
  if (lacks_eras && present.era != 0) {
    return Status(StatusCode::kUnavailable, "a process of an earlier release has answered for the placement driver");
  }
  if (ends.empty()) return HistoryChoice{.id = present.era, .present = present};
  ORRERY_PROBE(cluster.runtime().probes, "backup.history_begun");
  // Named after the era, so that two writers that begin at the same time agree.
  const bool is_era_free = present.era != 0 && std::ranges::count(ends, present.era, &HistoryEnd::id) == 0;
  return HistoryChoice{.id = is_era_free ? present.era : cluster.NewId(), .present = present, .leaves_another = true};
}

}  // namespace orrery::backup
