#pragma once

#include "api/region.h"
#include "client/backup/cluster.h"

namespace orrery::backup {

/// The end of every error message after which keys may still be closed.
inline constexpr std::string_view kRestoreLeftClosed =
    "the keys may stay closed: run the command again to resume, or `orrery restore --abort`";

/// Selects what Restore writes, and into which keys of the cluster.
struct RestoreOptions {
  JobOptions job = {};
  /// Names the data in the job's fence, in at most Fence::kSourceBytesMax bytes. An unfinished job with the same name
  /// and ranges is resumed.
  std::string source = {};
  /// The ranges of the cluster that must be empty, and are closed meanwhile; see ScopeOf. Rows that would land outside
  /// of them are left out.
  std::vector<KeySpan> target;
  /// If set, only this keyspace of the backup is restored, into `into`. Otherwise all are, by KeyspaceMap::ByName.
  std::optional<Keyspace> only = {};
  Keyspace into = {};
  bool with_access = false;  ///< Also restore users, roles and etcd's keys.
  bool verify_first = true;  ///< Read the whole backup once before the cluster is touched.
  /// The target is split in advance into regions of about this size. 0 means half of the cluster's `split_bytes`.
  uint64_t region_bytes = 0;
  /// From cluster version 5 on, a region that gets at least this many bytes imports them as table files. Fewer go
  /// through its Raft log. 0 means the default of 2 MiB.
  uint64_t fill_bytes_min = 0;
  /// Called with messages for the person who runs the restore. Must not suspend. May be empty.
  std::function<void(const std::string&)> notice = {};
  bool advances_time = false;       ///< Allow advancing the cluster's time to that of the backup.
  const char* stage = "restoring";  ///< The stage name that is passed to JobOptions::progress.
};

/// What one call of Restore has done.
struct RestoreReport {
  uint64_t rows = 0;          ///< The number of rows that this call wrote.
  uint64_t bytes = 0;         ///< The size of the written rows, as the backup counts it.
  uint64_t expired_rows = 0;  ///< The number of rows left out because their TTL had ended.
  bool resumed = false;
};

/// Writes a backup into a running cluster. Clients see none of its rows or all of them, and get kBusy meanwhile.
///
/// These errors leave the cluster's data unchanged and open: kAlreadyExists (the target is not empty), kConflict
/// (another job has the keys), kVersionMismatch (the cluster is not upgraded), kInvalidArgument (the backup does not
/// fit it), and kCorruption from the first verification. After any other error the keys may be closed, until the same
/// call resumes the job or FenceJob::Abort ends it. Suspends.
Result<RestoreReport> Restore(Cluster& cluster, Repository& repository, const Manifest& manifest,
                              const RestoreOptions& options);

}  // namespace orrery::backup
