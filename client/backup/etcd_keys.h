#pragma once

#include "client/backup/cluster.h"

/// Backs up and restores the keys of etcd's API. All functions suspend, and fail like those of Cluster.
namespace orrery::backup {

/// Returns the keys that have no lease, with their values, all at one revision. Empty if the cluster has no PD.
Result<std::map<Bytes, Bytes>> ExportEtcdKeys(Cluster& cluster);

/// Makes the next revision larger than any that the clients of a lost cluster have seen. Does nothing without PD, or
/// without Feature::kHistories.
Status SkipEtcdRevisions(Cluster& cluster);

/// Writes `keys`, possibly in several revisions. It is safe to repeat. kNoSpace if they do not fit beside the cluster's
/// own keys. Requires: cluster.pd(), and Feature::kEtcd.
Status ImportEtcdKeys(Cluster& cluster, const std::map<Bytes, Bytes>& keys);

}  // namespace orrery::backup
