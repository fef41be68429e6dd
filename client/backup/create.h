#pragma once

#include "client/backup/cluster.h"

namespace orrery::backup {

struct CreateOptions {
  JobOptions job = {};
  BackupChoice choice = {};
  std::string source = {};      ///< Names the cluster.
  std::vector<KeySpan> scope;   ///< In key order; each range of one mode. See ScopeOf.
  bool with_access = false;     ///< Include users, roles and etcd's keys.
  bool raw_per_key = false;     ///< Read raw rows without a pause, each at its own time.
  Duration hold = minutes(10);  ///< How long the cluster keeps the state for an interrupted backup. Positive.
  /// Told of events that an operator wants to know. Must not suspend. May be empty.
  std::function<void(const std::string&)> notice = {};
};

/// Backs up a running cluster, or goes on with its unfinished backup. If the cluster loses the state that is being
/// copied, a later one is taken. After an error the backup is unfinished, and the same call resumes it. Errors: those
/// of Copier::Open, of the repository and of Cluster; kConflict if a restore has closed keys of the scope;
/// kCompacted if the cluster's history changes meanwhile; kNotFound if the only keyspace of the scope is deleted.
/// Suspends.
Result<Manifest> CreateBackup(Cluster& cluster, Repository& repository, const CreateOptions& options);

}  // namespace orrery::backup
