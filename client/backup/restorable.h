#pragma once

#include "client/backup/change_log.h"
#include "client/backup/job.h"

/// Determines the timestamps to which the backups and changes at a location can restore a cluster.
namespace orrery::backup {

/// A finished backup that changes can be applied to.
struct BaseBackup {
  std::string id;
  Timestamp at;
  /// The time by which the backup had read all rows. A range deletion before then may have removed rows from it.
  Timestamp whole_at;
  std::set<std::string> needs = {};  ///< The ids of the other backups whose chunks it uses.
};

/// The backups and stored changes of one cluster and scope on one timeline. A restore or rollback begins a new one.
struct History {
  ChangeLog log;
  std::string subject;                       ///< Names the source for messages, as Manifest::Subject does.
  std::vector<BaseBackup> bases = {};        ///< The finished backups, the oldest first.
  std::vector<IntervalName> intervals = {};  ///< The stored intervals, sorted as by ChangeLog::List.
  std::vector<Gap> incomplete = {};          ///< The gaps of all intervals, sorted by their first timestamp.

  /// Drops the gaps of other keyspaces, to prepare a restore of only the keyspace with this name.
  void LimitTo(const std::string& keyspace);

  /// The intervals that lead from `base` to `to`, or as far as they reach without a break. Pure.
  std::vector<IntervalName> Chain(const BaseBackup& base, Timestamp to) const;
  /// The restorable spans, disjoint and ascending. They use only the backup `only`, or any if that is empty. Pure.
  std::vector<TimeSpan> Restorable(const std::string& only = {}) const;
  /// The newest backup from which `to` can be restored; if `only` is not empty, it must have that id. kNotFound says
  /// why there is none, and what can be restored instead. Pure.
  Result<BaseBackup> BaseFor(Timestamp to, const std::string& only = {}) const;
  /// The ids of the backups that keep every time from `from` on restorable: the newest whose changes reach `from`, even
  /// if that lies in a gap, and all that were finished later. Pure.
  std::set<std::string> BasesNeededFrom(Timestamp from) const;
  /// Fails with kCorruption, naming the first span, if changes are missing between two stored intervals. Pure.
  Status CheckContiguous() const;
};

/// Returns one History for each timeline that has finished backups, even if it has no intervals. A damaged object only
/// makes the times that need it unrestorable. Blocks. Returns the errors of `repository`, which must outlive the
/// result.
Result<std::vector<History>> LoadHistories(Repository& repository);

/// Reads every interval and chunk that a restore from `base` may need. Returns how many bytes of changes they hold.
/// kCorruption names what is missing or damaged. Suspends.
Result<uint64_t> VerifyChanges(Runtime& runtime, Repository& repository, const History& history, const BaseBackup& base,
                               const JobOptions& options);

/// Shrinks `spans` to begin and end at whole milliseconds, in which users name times, and drops those that vanish.
std::vector<TimeSpan> InWholeMilliseconds(std::vector<TimeSpan> spans);

/// Formats a timestamp as in "2026-12-26 18:37:28.123 UTC".
std::string MomentText(Timestamp timestamp);

}  // namespace orrery::backup
