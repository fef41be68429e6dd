#include "faults/campaign/report/matrix_tables.h"

#include <algorithm>

#include "faults/campaign/history/ledger.h"
#include "faults/scenario/fault_kind.h"

namespace orrery::faults {
namespace {

// Name only probes that prove the feature ran. A rare probe undercounts; a loose one hides an empty cell.
std::vector<MatrixFeature> ClientFeatures() {
  return {
      {.name = "raw", .workloads = {"register", "set", "counter", "batch"}},
      {.name = "ttl", .probes = {"server.raw.sweeps"}},
      {.name = "range-deletion", .probes = {"server.raw.range_portion_deleted"}},
      {.name = "large-values", .probes = {"storage.blob_file.written"}},
      {.name = "transactions", .probes = {"server.txn.prewritten", "server.txn.committed"}},
      {.name = "one-phase-commit", .probes = {"server.txn.one_phase_commit"}},
      {.name = "async-commit", .probes = {"server.txn.async_prewrite"}},
      {.name = "pessimistic", .probes = {"client.txn.lock_asked_again"}, .workloads = {"append-locked"}},
      {.name = "fair-locking", .probes = {"workload.requests.locked_fairly"}},
      {.name = "lock-resolution",
       .probes = {"client.txn.async_commit_resolved", "server.garbage.lock_resolved",
                  "workload.requests.batch_resolved"}},
      {.name = "gc-sweep", .probes = {"server.garbage.swept"}},
      {.name = "gc-removal", .probes = {"txn.garbage.removed"}},
      {.name = "keyspaces", .probes = {"server.garbage.lock_in_other_keyspace", "workload.keyspaces.read"}},
      {.name = "backup", .probes = {"workload.backup.compared"}},
      {.name = "restore", .probes = {"server.backup.ingested"}},
      {.name = "change-feed", .probes = {"server.feed.changes_sent"}},
      {.name = "point-in-time", .probes = {"workload.feed.moment_compared"}},
      {.name = "replica-reads", .probes = {"server.txn.follower_read"}},
      {.name = "grpc", .probes = {"tikv.request_sent"}},
      {.name = "redis", .workloads = {"redis"}},
      {.name = "redis-scripts", .probes = {"redis.script.transferred"}},
      {.name = "redis-functions", .probes = {"redis.function.ran_elsewhere"}},
      {.name = "redis-field-expiry", .probes = {"redis.field.expired_but_stored"}},
      {.name = "redis-tracking", .probes = {"redis.tracking.invalidated"}},
      {.name = "redis-events", .probes = {"redis.event.announced"}},
      {.name = "redis-groups", .probes = {"redis.group.delivered"}},
      {.name = "redis-redelivery", .probes = {"redis.pop.redelivered"}},
      {.name = "redis-cluster-nodes", .probes = {"redis.cluster_view.scanned"}},
      {.name = "sql", .workloads = {"sql"}},
      {.name = "sql-types", .workloads = {"sql-types"}},
      {.name = "commit-recovery", .workloads = {"stepwise"}},
      {.name = "service-safe-points", .probes = {"workload.safe_points.read_beyond_retention"}},
      {.name = "kv-gc", .probes = {"workload.safe_points.advanced_by_kv_gc"}},
      {.name = "resolved-timestamp", .probes = {"server.tikv.resolved_timestamp_measured"}},
      {.name = "pd-metadata", .probes = {"workload.metadata.store_checked", "workload.routing.region_checked"}},
      {.name = "key-limits", .probes = {"workload.key_limits.limit_checked"}},
      {.name = "settings", .probes = {"workload.settings.changed"}},
      {.name = "etcd", .probes = {"workload.etcd.change_checked"}},
      {.name = "etcd-leases", .probes = {"workload.etcd.expiry_checked"}},
      {.name = "etcd-watches", .probes = {"server.etcd.events_sent"}},
      {.name = "etcd-backups", .probes = {"workload.etcd.backup_checked"}},
      {.name = "shards", .probes = {"workload.shards.moved"}},
      {.name = "access-control", .probes = {"workload.access.refused"}},
      {.name = "mixed-releases", .probes = {"workload.upgrade.mixed_cluster"}},
      {.name = "finalized-upgrade", .probes = {"workload.upgrade.finalized"}},
  };
}

std::vector<MatrixFeature> ClusterFeatures() {
  return {
      {.name = "joining", .probes = {"faults.store.started_by_joining"}},
      {.name = "rejoining", .probes = {"faults.store.rejoined_blank"}},
      {.name = "splits", .probes = {"region.split.applied"}},
      {.name = "merges", .probes = {"region.merge.absorbed"}},
      {.name = "merge-rollback", .probes = {"region.merge.thawed"}},
      {.name = "space-refusal", .probes = {"server.space.write_refused"}},
      {.name = "space-reclaim", .probes = {"storage.reclaim.deletions_compacted", "storage.reclaim.compacted"}},
      {.name = "memory-refusal", .probes = {"rpc.server.no_memory"}},
      {.name = "admission", .probes = {"server.admission.refused"}},
      {.name = "scrub", .probes = {"storage.scrub.file_read", "server.scrub.hash_proposed"}},
      {.name = "rebuild", .probes = {"storage.damage.quarantined"}},
      {.name = "relay", .probes = {"server.relay.forwarded"}},
      {.name = "call-forwarding", .probes = {"server.tikv.call_forwarded"}},
      {.name = "keyspace-deletion", .probes = {"workload.metadata.keyspace_deleted"}},
      {.name = "snapshots", .probes = {"region.snapshot.installed"}},
      {.name = "journal-checkpoint", .probes = {"storage.journal.checkpoint"}},
      {.name = "encryption", .probes = {"faults.store.encrypted_write"}},
      {.name = "apply-portions", .probes = {"region.apply.portion"}},
      {.name = "log-compaction", .probes = {"region.log_gc.compacted"}},
      {.name = "membership", .probes = {"region.member.removed_by_log", "region.member.removed_by_notice"}},
      {.name = "pd-scheduling", .probes = {"server.agent.instructed"}},
      {.name = "pd-failover", .probes = {"pd.taken_over"}},
      {.name = "sleeping-regions", .probes = {"region.sleep.leader", "region.sleep.follower", "region.sleep.alone"}},
  };
}

std::vector<MatrixFeature> FeatureTable() {
  std::vector<MatrixFeature> features = ClientFeatures();
  for (MatrixFeature& feature : ClusterFeatures()) features.push_back(std::move(feature));
  return features;
}

// Only for cells that cannot occur. A cell that no scenario happens to reach is a gap, and stays listed as one.
std::vector<ImpossibleCell> ImpossibleCellTable() {
  std::vector<ImpossibleCell> cells = {
      {.feature = kEveryFeature,
       .fault = "disk_lying_sync",
       .reason = "no guarantee holds on a disk whose fsync lies, so only canaries inject it, and they are not counted"},
  };
  constexpr std::string_view kWithoutPlacement[] = {"raw",
                                                    "ttl",
                                                    "range-deletion",
                                                    "large-values",
                                                    "scrub",
                                                    "relay",
                                                    "snapshots",
                                                    "log-compaction",
                                                    "membership",
                                                    "sleeping-regions",
                                                    "space-refusal",
                                                    "space-reclaim",
                                                    "memory-refusal",
                                                    "admission",
                                                    "journal-checkpoint",
                                                    "apply-portions",
                                                    "encryption"};
  for (const MatrixFeature& feature : FeatureTable()) {
    if (std::ranges::count(kWithoutPlacement, feature.name) > 0) continue;
    for (const std::string_view fault : {"plan:replace_store", "plan:readd_store"}) {
      cells.push_back({.feature = feature.name,
                       .fault = fault,
                       .reason = "the feature needs a placement driver, and the fault applies only without one"});
    }
  }
  return cells;
}

std::vector<std::string> FaultTable() {
  constexpr std::string_view kCounter = "fault ";
  std::vector<std::string> faults;
  for (const std::string& name : ExistingNames()) {
    if (name.starts_with(kCounter)) faults.push_back(name.substr(kCounter.size()));
  }
  for (const FaultInfo& info : AllFaults()) {
    const bool has_no_counter = FamilyOf(info.kind) == FaultFamily::kOperator || info.kind == FaultKind::kStranger ||
                                info.kind == FaultKind::kLateJob || info.kind == FaultKind::kLostStore ||
                                info.kind == FaultKind::kLowSpace || info.kind == FaultKind::kTightDisks ||
                                info.kind == FaultKind::kLowMemory;
    if (has_no_counter) faults.push_back(std::string(kPlanPrefix).append(info.name));
  }
  return faults;
}

}  // namespace

const MatrixTables& ProjectMatrixTables() {
  static const MatrixTables kTables{
      .features = FeatureTable(), .faults = FaultTable(), .impossible = ImpossibleCellTable()};
  return kTables;
}

}  // namespace orrery::faults
