#include "faults/recovery/later_cluster.h"

#include "client/upgrade_client.h"
#include "runtime/base/probe.h"

namespace orrery::faults {

ClusterShape LaterShape(const ClusterShape& first) {
  return {.stores = first.stores,
          .placement = true,
          .driver = {.replicas = first.replicas(), .versions_kept = first.driver.versions_kept},
          .options = first.options,
          .encrypted = first.encrypted,
          .restarts_stores = false};
}

ClusterShape ContinuedShape(const ClusterShape& first) {
  ClusterShape shape = LaterShape(first);
  shape.access_clients = first.access_clients > 0 ? 1 : 0;
  return shape;
}

ClusterSite SiteOfRebuilding(SimCluster& first, const std::vector<StoreId>& machines) {
  return {.id = first.machines().cluster(),
          .machines = machines,
          .founders = machines,
          .operator_node = SimCluster::ClientNode(first.shape().clients)};
}

Status FoundAgain(ClientHost& host, SimCluster& cluster, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, [&] { return cluster.Found(host.admin(), deadline); }).Wrap("founding"));
  return FinalizeVersion(host, deadline);
}

Status FinalizeVersion(ClientHost& host, Deadline deadline) {
  ORRERY_PROBE(host.runtime().probes, "workload.upgrade.requested");
  UpgradeClient upgrade(host.runtime(), host.admin(), &host.pd());
  return host.Insist(deadline, [&] { return upgrade.Finalize(host.DeadlineIn(seconds(5))); }).Wrap("finalizing");
}

backup::Cluster BackupClusterOf(ClientHost& host, Duration patience) {
  return {host.runtime(), host.rpc(), host.kv(), &host.pd(), {.stores = host.kv().router().stores()}, patience};
}

}  // namespace orrery::faults
