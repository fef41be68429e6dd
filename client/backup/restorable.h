#pragma once

#include "client/backup/change_log.h"
#include "client/backup/job.h"

/// Which moments the backups and changes at a location can restore.
namespace orrery::backup {

/// A finished backup that changes can be applied to.
struct BaseBackup {
  std::string id;
  Timestamp at;
  /// When it had read all rows. A range deletion until then may have taken rows from it.
  Timestamp whole_at;
};

/// One cluster and scope.
struct History {
  ChangeLog log;
  std::string subject;                       ///< As Manifest::Subject.
  std::vector<BaseBackup> bases = {};        ///< The oldest first.
  std::vector<IntervalName> intervals = {};  ///< As ChangeLog::List.
  std::vector<TimeSpan> incomplete = {};     ///< Of all intervals, by their first timestamp.

  /// The intervals that lead from `base` to `to`, or as far as there are any. Pure, like the next three.
  std::vector<IntervalName> Chain(const BaseBackup& base, Timestamp to) const;
  /// Disjoint and ascending. `only`: by this backup; empty: by any.
  std::vector<TimeSpan> Restorable(const std::string& only = {}) const;
  /// The newest that restores `to`. kNotFound says why there is none, and what can be restored instead.
  Result<BaseBackup> BaseFor(Timestamp to, const std::string& only = {}) const;
  /// kCorruption names the first interval that is missing between two others.
  Status CheckContiguous() const;
};

/// One for each cluster and scope of the finished backups; it may have no intervals. Skips damaged manifests. Blocks.
/// Errors of the repository, which outlives the result.
Result<std::vector<History>> LoadHistories(Repository& repository);

/// Reads every interval and chunk that a restore from `base` may need. Returns how many bytes of changes they hold.
/// kCorruption names what is missing or damaged. Suspends.
Result<uint64_t> VerifyChanges(Runtime& runtime, Repository& repository, const History& history, const BaseBackup& base,
                               const JobOptions& options);

/// "2026-12-26 18:37:28.123 UTC".
std::string MomentText(Timestamp timestamp);

}  // namespace orrery::backup
