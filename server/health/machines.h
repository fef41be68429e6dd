#pragma once

#include <vector>

#include "server/health/diagnosis.h"
#include "server/page/cluster_survey.h"

/// What a survey shows about the shards and the cores of machines. Everything here is pure.
namespace orrery {

/// Returns `store`, followed by the registered further shards that start and stop with it. A store that does not
/// answer, or is a further shard itself, stands alone.
std::vector<StoreId> WithItsShards(const ClusterFindings& findings, StoreId store);

/// Returns ObstaclesToStopping of all `stores`, which share a machine. Those of all but the first name their store.
std::vector<std::string> ObstaclesToStoppingAll(const ClusterFindings& findings, const std::vector<StoreId>& stores);

/// Reports shards that have never registered, and full event loops beside cores that more shards would use.
std::vector<Problem> DiagnoseMachines(const ClusterFindings& findings);

}  // namespace orrery
