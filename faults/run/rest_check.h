#pragma once

#include <functional>
#include <optional>

#include "faults/cluster/sim_cluster.h"
#include "faults/run/failure.h"

namespace orrery::faults {

/// The invariant "no-rest", for a healed cluster whose clients have ended: while a change feed follows all keys, each
/// idle region sleeps at one of its checkpoints, and after that feed has gone no store keeps an index of changes. Runs
/// the world, and ends without a failure of its own once `is_broken`, which is asked after every event. Requires a
/// cluster version with change feeds.
std::optional<Failure> CheckRest(SimCluster& cluster, const std::function<bool()>& is_broken);

}  // namespace orrery::faults
