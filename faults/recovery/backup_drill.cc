#include "faults/recovery/backup_drill.h"

#include <fmt/core.h>

#include "api/backup_rows.h"
#include "client/backup/create.h"
#include "client/backup/restore.h"
#include "faults/recovery/later_cluster.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/backup/prefix_scope.h"

namespace orrery::faults {
namespace {

constexpr Duration kStepPatience = seconds(5);
/// The ledger has about 10 kB.
constexpr size_t kSegmentBytes = 1000;
constexpr int64_t kSlowestBytesPerSecond = 2000;
constexpr int64_t kFastestBytesPerSecond = 8000;

}  // namespace

BackupDrill::BackupDrill(WriteLedger& ledger, Random random)
    : ledger_(ledger),
      random_(random),
      is_incremental_(random.Split("incremental").Chance(0.5)),
      is_per_key_(random.Split("per key").Chance(0.3)) {}

void BackupDrill::KeepBackingUp(ClientHost& host) {
  FinalizeVersion(host, Deadline::Never()).IgnoreError();
  while (true) {
    const auto rate = static_cast<uint64_t>(random_.Between(kSlowestBytesPerSecond, kFastestBytesPerSecond));
    if (Result<backup::Manifest> made = BackUp(host, rate); made.ok()) newest_ = *std::move(made);
    host.PauseBeforeRetry();
  }
}

Result<backup::Manifest> BackupDrill::BackUp(ClientHost& host, uint64_t bytes_per_second) {
  backup::Cluster cluster = BackupClusterOf(host, kStepPatience);
  return backup::CreateBackup(
      cluster, repository_,
      {.job = {.bytes_per_second = bytes_per_second, .segment_bytes = kSegmentBytes, .request_bytes = kSegmentBytes},
       .choice = {.incremental = is_incremental_ && newest_.has_value()},
       .source = "simulated",
       .scope = ScopeOfPrefix(Keyspace(), WriteLedger::kPrefix),
       .raw_per_key = is_per_key_});
}

Status BackupDrill::Restore(ClientHost& host, const backup::Manifest& manifest, Deadline deadline) {
  const auto restore = [&] {
    backup::Cluster cluster = BackupClusterOf(host, kStepPatience);
    const backup::RestoreOptions options{
        .source = manifest.id, .target = ScopeOfPrefix(Keyspace(), WriteLedger::kPrefix), .advances_time = true};
    const Status restored = backup::Restore(cluster, repository_, manifest, options).status();
    // An earlier attempt may have finished. The comparison tells.
    return restored.code() == StatusCode::kAlreadyExists ? Status::Ok() : restored;
  };
  return host.Insist(deadline, restore).Wrap("restoring");
}

Result<LawReport> BackupDrill::Rebuild(ClientHost& host, SimCluster& cluster, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(FoundAgain(host, cluster, deadline));
  if (const std::optional<backup::Manifest> manifest = newest_) {
    ORRERY_RETURN_IF_ERROR(Restore(host, *manifest, deadline));
    ORRERY_ASSIGN_OR_RETURN(const std::string difference, Difference(host, *manifest, deadline));
    if (!difference.empty()) return LawReport::Broken("backup-restored", difference);
    ORRERY_PROBE(host.runtime().probes, "faults.recovery.backup_restored");
  }
  if (!newest_ || random_.Chance(0.5)) ORRERY_RETURN_IF_ERROR(ledger_.Overwrite(host, deadline));
  backup::Manifest next;
  const auto back_up = [&]() -> Status {
    ORRERY_ASSIGN_OR_RETURN(next, BackUp(host, 0));
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, back_up).Wrap("backing up"));
  // Nobody writes, so the cluster has had only one state since the command began.
  ORRERY_ASSIGN_OR_RETURN(const std::string difference, Difference(host, next, deadline));
  return difference.empty() ? LawReport::Holds() : LawReport::Broken("backup-moment", difference);
}

Result<std::string> BackupDrill::Difference(ClientHost& host, const backup::Manifest& manifest, Deadline deadline) {
  std::map<Bytes, Bytes> saved;
  for (const backup::Segment& segment : manifest.segments) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes rows, repository_.ReadSegment(segment));
    BackupRowReader reader(rows);
    while (const std::optional<BackupRow> row = reader.Next()) saved[Bytes(row->key)] = row->value.value_or("");
  }
  ORRERY_ASSIGN_OR_RETURN(const auto present, ledger_.ReadRows(host, deadline));
  const auto [in_backup, in_cluster] = std::ranges::mismatch(saved, present);
  if (in_backup == saved.end() && in_cluster == present.end()) return std::string();
  const Bytes& row = in_backup == saved.end()      ? in_cluster->first
                     : in_cluster == present.end() ? in_backup->first
                                                   : std::min(in_backup->first, in_cluster->first);
  return fmt::format("backup {} has {} keys and the rebuilt cluster {}; they differ first at {}", manifest.id,
                     saved.size(), present.size(), backup::DescribeRowKey(row));
}

}  // namespace orrery::faults
