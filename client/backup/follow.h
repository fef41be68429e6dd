#pragma once

#include "api/feed_scope.h"
#include "client/backup/create.h"

namespace orrery::backup {

struct FollowOptions {
  /// For the backup that begins a chain. Its `job` and `notice` serve the whole call.
  CreateOptions base;
  FeedScope scope;            ///< Holds the transactional keys of base.scope.
  std::string keyspace = {};  ///< Not empty: the name that the scope's keyspace must still have.
  /// An earlier call has failed. The hold is renewed only once changes are stored again, or while the feed waits for
  /// the cluster. So a follower that cannot write does not stop garbage collection for longer than `hold`.
  bool is_retry = false;
  Duration interval = seconds(5);  ///< Between two stored intervals. Positive.
  Duration hold = hours(1);        ///< How long the cluster keeps changes while nobody follows. Positive.
  /// Told of each moment that has become durable. Must not suspend. May be empty.
  std::function<void(Timestamp)> saved = {};
  /// Keeps other writers of backups away for as long as its result lives. May suspend. May be empty.
  std::function<Result<std::unique_ptr<ObjectStore>>()> lock_location = {};
};

/// Stores the cluster's changes as they happen. It goes on where an earlier call ended if the cluster has the same
/// history and still holds the changes since; otherwise it takes a backup first. Ends only with an error, after which
/// the same call resumes: kCancelled if it is interrupted; kCompacted if the cluster has lost its hold or its history,
/// or the location a part of the chain; kWrongTarget if the keyspace was deleted; and those of CreateBackup and
/// ChangeFeed. Suspends. Requires: cluster.pd().
Status FollowChanges(Cluster& cluster, Repository& repository, const FollowOptions& options);

}  // namespace orrery::backup
