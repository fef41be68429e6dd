#pragma once

#include "client/backup/cluster.h"

namespace orrery::backup {

/// Selects what CreateBackup backs up, and how.
struct CreateOptions {
  JobOptions job = {};
  BackupChoice choice = {};
  std::string source = {};  ///< Identifies the cluster in the manifest.
  /// The row-key ranges to back up, in key order. Each is all raw or all transactional. See ScopeOf.
  std::vector<KeySpan> scope;
  bool with_access = false;  ///< Include users, roles and etcd's keys.
  bool raw_per_key = false;  ///< Read raw rows without pausing writes, so that they do not form one consistent state.
  Duration hold = minutes(10);  ///< How long the cluster keeps the state for an interrupted backup. Must be positive.
  /// Called with messages for the person who runs the backup. Must not suspend. May be empty.
  std::function<void(const std::string&)> notice = {};
};

/// Backs up a running cluster, or resumes its unfinished backup. If the cluster loses the state that is being copied, a
/// later one is taken. After an error the backup is unfinished, and the same call resumes it. Errors: those of
/// Copier::Open, of the repository and of Cluster; kConflict if a restore has closed keys of the scope; kCompacted if
/// the cluster's history changes meanwhile; kNotFound if the only keyspace of the scope is deleted. Suspends.
Result<Manifest> CreateBackup(Cluster& cluster, Repository& repository, const CreateOptions& options);

}  // namespace orrery::backup
