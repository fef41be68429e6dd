#pragma once

#include "api/feed_scope.h"
#include "client/backup/create.h"

namespace orrery::backup {

/// Selects which changes FollowChanges stores, and how often.
struct FollowOptions {
  /// The options of the backup that begins a chain of changes. Its `job` and `notice` apply to the whole call.
  CreateOptions base;
  FeedScope scope;            ///< The feed's scope, which must cover the transactional keys of base.scope.
  std::string keyspace = {};  ///< The name that the scope's keyspace must still have; empty for no check.
  /// Set it if an earlier call has failed. The hold on garbage collection is then renewed only once changes are stored
  /// again, or while the feed waits for the cluster. So a follower that cannot write does not stop garbage collection
  /// for longer than `hold`.
  bool is_retry = false;
  Duration interval = seconds(5);  ///< The time between two stored intervals. Must be positive.
  Duration hold = hours(1);        ///< How long the cluster keeps changes while nobody follows. Must be positive.
  /// A further full backup is taken whenever the newest one is this old. Zero: never.
  Duration full_every{};
  /// Removes expired backups, with the location locked. It is called at the start and after each further backup, and
  /// again after a failure. May suspend. May be empty.
  std::function<Status()> prune = {};
  /// Called with each timestamp up to which the changes have become durable. Must not suspend. May be empty.
  std::function<void(Timestamp)> saved = {};
  /// Locks the location against other writers of backups until its result is destroyed. May suspend. May be empty.
  std::function<Result<std::unique_ptr<ObjectStore>>()> lock_location = {};
};

/// Stores the cluster's changes as they happen. It resumes where an earlier call ended if the cluster has the same
/// history and still holds the changes since; otherwise it takes a backup first. It ends only with an error, after
/// which the same call resumes: kCancelled if it is interrupted; kCompacted if the cluster has lost its hold or its
/// history, or the location has lost a part of the chain; kWrongTarget if the keyspace was deleted; and the errors of
/// CreateBackup and ChangeFeed. Suspends. Requires: cluster.pd().
Status FollowChanges(Cluster& cluster, Repository& repository, const FollowOptions& options);

}  // namespace orrery::backup
