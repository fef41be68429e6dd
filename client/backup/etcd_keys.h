#pragma once

#include "client/backup/cluster.h"

/// The keys of etcd's API in backups. All functions suspend, and fail like those of Cluster.
namespace orrery::backup {

/// The keys of one revision that have no lease. None without a placement driver.
Result<std::map<Bytes, Bytes>> ExportEtcdKeys(Cluster& cluster);

/// Makes the next revision larger than any that the clients of a lost cluster have seen. Does nothing without a
/// placement driver, or without Feature::kHistories.
Status SkipEtcdRevisions(Cluster& cluster);

/// Puts them, in several revisions; it may be repeated. kNoSpace if the cluster's own keys leave no room.
/// Requires: cluster.pd(), and Feature::kEtcd.
Status ImportEtcdKeys(Cluster& cluster, const std::map<Bytes, Bytes>& keys);

}  // namespace orrery::backup
