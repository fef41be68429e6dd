#pragma once

#include "client/backup/cluster.h"
#include "faults/cluster/sim_cluster.h"

/// What the drills need for the clusters that they start after a world's first one.
namespace orrery::faults {

/// The shape of a cluster that replaces one of shape `first`: the same stores, which are not restarted if they exit.
ClusterShape LaterShape(const ClusterShape& first);
/// The shape of a cluster on the directories of `first`, which must meet its requirements. All clients are root.
ClusterShape ContinuedShape(const ClusterShape& first);
/// The site of a cluster that is founded on the empty disks of `machines`, under the id of `first`.
ClusterSite SiteOfRebuilding(SimCluster& first, const std::vector<StoreId>& machines);
/// Both insist until `deadline`, and suspend. FoundAgain also finalizes.
Status FoundAgain(ClientHost& host, SimCluster& cluster, Deadline deadline);
Status FinalizeVersion(ClientHost& host, Deadline deadline);
backup::Cluster BackupClusterOf(ClientHost& host, Duration patience);

}  // namespace orrery::faults
