#pragma once

#include "api/region.h"
#include "client/backup/cluster.h"

namespace orrery::backup {

/// Ends the message of each error after which keys may be closed.
inline constexpr std::string_view kRestoreLeftClosed =
    "the keys may stay closed: run the command again to resume, or `orrery restore --abort`";

struct RestoreOptions {
  JobOptions job = {};
  /// Names the data in the job's fence, in at most Fence::kSourceBytesMax. A job of the same name and ranges is
  /// resumed.
  std::string source = {};
  /// The ranges of the cluster that must be empty, and are closed meanwhile; see ScopeOf. Rows that would land outside
  /// of them are left out.
  std::vector<KeySpan> target;
  /// Only this keyspace of the backup, into `into`. Without it all, as KeyspaceMap::ByName says.
  std::optional<Keyspace> only = {};
  Keyspace into = {};
  bool with_access = false;                        ///< Also restore users, roles and etcd's keys.
  bool verify_first = true;                        ///< Read the whole backup once before the cluster is touched.
  uint64_t region_bytes = kDefaultSplitBytes / 2;  ///< Regions are made in advance for so many bytes each.
  /// Told of events that an operator wants to know. Must not suspend. May be empty.
  std::function<void(const std::string&)> notice = {};
  bool advances_time = false;       ///< The cluster's time may be carried ahead to the backup's.
  const char* stage = "restoring";  ///< For JobOptions::progress.
};

struct RestoreReport {
  uint64_t rows = 0;          ///< Written by this call.
  uint64_t bytes = 0;         ///< Of those, as the backup counts them.
  uint64_t expired_rows = 0;  ///< Left out, because their TTL has ended.
  bool resumed = false;
};

/// Writes a backup into a running cluster. Clients see none of its rows or all: they get kBusy meanwhile.
///
/// Refused, with the cluster's data unchanged and open: kAlreadyExists (the target is not empty), kConflict (another
/// job has the keys), kVersionMismatch (the cluster is not upgraded), kInvalidArgument (the backup does not fit it),
/// and kCorruption from the first verification. After any other error the keys may be closed, until the same call
/// resumes the job or FenceJob::Abort ends it. Suspends.
Result<RestoreReport> Restore(Cluster& cluster, Repository& repository, const Manifest& manifest,
                              const RestoreOptions& options);

}  // namespace orrery::backup
