#pragma once

#include "client/backup/cluster.h"
#include "client/backup/repository.h"
#include "faults/recovery/write_ledger.h"
#include "workloads/backup/memory_store.h"

namespace orrery::faults {

class SimCluster;

/// A scripted test phase in which backups outlive their cluster. The cluster is lost in the middle of a job, founded
/// again under the same id, restored, and backed up by the same command as before, which finds that job's progress.
/// Every function suspends.
class BackupDrill {
 public:
  /// Backs up the keys of `ledger`, which outlives it.
  BackupDrill(WriteLedger& ledger, Random random);

  /// On the old cluster, slowly. Never returns.
  void KeepBackingUp(ClientHost& host);
  /// On the new one, whose founders run on empty disks. Broken: "backup-restored" if the cluster differs from the
  /// backup that it was given, "backup-moment" if the next backup differs from the cluster. Errors: a step did not
  /// succeed by `deadline`.
  Result<LawReport> Rebuild(ClientHost& host, SimCluster& cluster, Deadline deadline);

 private:
  /// `bytes_per_second`: 0 is no limit.
  Result<backup::Manifest> BackUp(ClientHost& host, uint64_t bytes_per_second);
  Status Restore(ClientHost& host, const backup::Manifest& manifest, Deadline deadline);
  /// Between the backup and the cluster, in words. Empty if there is none.
  Result<std::string> Difference(ClientHost& host, const backup::Manifest& manifest, Deadline deadline);

  WriteLedger& ledger_;
  Random random_;
  const bool is_incremental_;
  const bool is_per_key_;
  MemoryObjectStore objects_;
  backup::Repository repository_{objects_};
  std::optional<backup::Manifest> newest_;
};

}  // namespace orrery::faults
