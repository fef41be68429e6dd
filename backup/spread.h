#pragma once

#include <vector>

#include "backup/cluster.h"

namespace orrery::backup {

/// Asks the placement driver for region borders at `row_keys`, which are in order, and to scatter the new regions over
/// the stores, so that a restore does not write everything to one. It gives up on what takes long: regions also split
/// and move by themselves. Requires: cluster.pd(). Suspends.
void SpreadRegions(Cluster& cluster, const std::vector<Bytes>& row_keys);

}  // namespace orrery::backup
