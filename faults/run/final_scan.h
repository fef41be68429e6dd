#pragma once

#include <functional>
#include <optional>

#include "faults/cluster/sim_cluster.h"
#include "faults/run/failure.h"

namespace orrery::faults {

/// The invariant "work-left", for a healed cluster whose clients have ended. Within the times that the manual promises,
/// a scan of all rows of every store must find nothing that is due now (readback/due_rows.h), and every leader must
/// have cut its log. Runs the world, and ends without a failure of its own once `is_broken`, which is asked after every
/// event. It does nothing in a run without the feature kScansAtEnd.
std::optional<Failure> ScanForDueWork(SimCluster& cluster, const std::function<bool()>& is_broken);

}  // namespace orrery::faults
