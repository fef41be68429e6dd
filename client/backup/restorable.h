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
  std::set<std::string> needs = {};  ///< As Manifest::Needs.
};

/// One history of a cluster and scope.
struct History {
  ChangeLog log;
  std::string subject;                       ///< As Manifest::Subject.
  std::vector<BaseBackup> bases = {};        ///< The oldest first.
  std::vector<IntervalName> intervals = {};  ///< As ChangeLog::List.
  std::vector<Gap> incomplete = {};          ///< Of all intervals, by their first timestamp.

  /// For a restore of only the keyspace of that name: forgets the gaps of others.
  void LimitTo(const std::string& keyspace);

  /// The intervals that lead from `base` to `to`, or as far as there are any. Pure, like the next four.
  std::vector<IntervalName> Chain(const BaseBackup& base, Timestamp to) const;
  /// Disjoint and ascending. `only`: by this backup; empty: by any.
  std::vector<TimeSpan> Restorable(const std::string& only = {}) const;
  /// The newest that restores `to`. kNotFound says why there is none, and what can be restored instead.
  Result<BaseBackup> BaseFor(Timestamp to, const std::string& only = {}) const;
  /// The ids of the backups that keep all moments from `from` on restorable: the newest that reaches it, even if it
  /// lies in a gap, and all that were finished later.
  std::set<std::string> BasesNeededFrom(Timestamp from) const;
  /// kCorruption names the first interval that is missing between two others.
  Status CheckContiguous() const;
};

/// One for each history of the finished backups; it may have no intervals. A damaged object costs only the moments
/// that need it. Blocks. Errors of the repository, which outlives the result.
Result<std::vector<History>> LoadHistories(Repository& repository);

/// Reads every interval and chunk that a restore from `base` may need. Returns how many bytes of changes they hold.
/// kCorruption names what is missing or damaged. Suspends.
Result<uint64_t> VerifyChanges(Runtime& runtime, Repository& repository, const History& history, const BaseBackup& base,
                               const JobOptions& options);

/// The parts of `spans` that begin and end at whole milliseconds, as people name moments.
std::vector<TimeSpan> InWholeMilliseconds(std::vector<TimeSpan> spans);

/// "2026-12-26 18:37:28.123 UTC".
std::string MomentText(Timestamp timestamp);

}  // namespace orrery::backup
