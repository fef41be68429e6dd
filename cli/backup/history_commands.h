#pragma once

#include <functional>
#include <string>

#include "client/backup/follow.h"
#include "client/backup/restorable.h"

/// The parts of the backup commands that handle the stored changes for point-in-time restores. All functions suspend.
namespace orrery::cli {

/// FollowChanges until a signal or a permanent error; after others it says so and goes on.
Status FollowUntilStopped(backup::Cluster& cluster, backup::Repository& repository, backup::FollowOptions options,
                          bool json);

/// Only those that have changes.
Result<std::vector<backup::History>> LoadFollowed(Runtime& runtime, backup::Repository& repository);
/// Reads the changes that follow a backup, if there are any, and prints how many unless `is_quiet`.
Status VerifyChangesOf(Runtime& runtime, backup::Repository& repository, const std::string& id,
                       const backup::JobOptions& job, bool is_quiet);
/// Calls `remove`, and then removes the changes that only the removed backups could use.
Status RemoveWithChanges(Runtime& runtime, backup::Repository& repository, const std::function<Status()>& remove);
/// Removes the backups, with their changes, that are neither among the `keep` newest nor needed to restore the last
/// `keep_days` days. Returns their ids. With `dry_run` it removes nothing. Suspends.
Result<std::vector<std::string>> PruneWithChanges(Runtime& runtime, backup::Repository& repository, uint32_t keep,
                                                  uint32_t keep_days, bool dry_run);

/// The options that select the point in time to restore.
struct MomentChoice {
  std::string time;      ///< As ParseMoment takes it, or "latest".
  std::string backup;    ///< Empty: the newest that will do.
  std::string keyspace;  ///< Not empty: only this one will be restored, so the gaps of others do not count.
  std::string temporary_directory;
};
/// Calls `use` with the backup that would have been taken at that moment, and the repository that holds it. Before
/// the changes are read, `check` may refuse the backup that they would be applied to.
Status WithMoment(Runtime& runtime, backup::Repository& repository, const MomentChoice& choice,
                  const backup::JobOptions& job, const std::function<Status(const backup::Manifest& base)>& check,
                  const std::function<Status(backup::Repository&, backup::Manifest)>& use);

}  // namespace orrery::cli
