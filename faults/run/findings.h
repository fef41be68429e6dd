#pragma once

#include <string>
#include <vector>

/// Collects further evidence for the report of a failure. Call these functions between events, once the run has ended.
namespace orrery::faults {

class SimCluster;

/// One sentence for each store whose disk has lost bytes after syncing them, with the largest such loss.
std::vector<std::string> SyncedLossesOf(SimCluster& cluster);

/// The first rows in which two replicas differ that have applied the same entries, each on a line that begins with a
/// line break. Empty if there is no such pair now. It reads through the stores' engines, which changes their caches.
std::string DifferingRowsOf(SimCluster& cluster);

}  // namespace orrery::faults
