#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "server/page/cluster_survey.h"

namespace orrery {

/// Regions that have the same voters in the same state.
struct RegionGroup {
  std::set<StoreId> voters = {};
  std::set<StoreId> useful = {};  ///< Those that answer with the same data directory, and are caught up.
  uint64_t regions = 0;
  RegionId first = {};
  bool led = false;
  bool joint = false;
  bool placement_driver = false;

  /// "the placement driver", "region 7" or "region 7 and 3 others".
  std::string Name() const;
};

/// The replication state of all regions, as their stores have reported it.
struct ReplicaCensus {
  /// A region is in one group. Those that no answering store has are in none.
  std::vector<RegionGroup> groups;
  uint64_t leaderless = 0;  ///< Data regions, whether they are in a group or not.
};

/// Stores of 0.2.0 and earlier do not say who lags, so their regions are taken from the placement driver. Pure.
ReplicaCensus CountReplicas(const ClusterFindings& findings);
/// A group for each region that the placement driver lists. Its voters may be outdated, it counts as led, and nobody
/// counts as lagging. Unlike the census, it includes a region whose leader has died unnoticed. Pure.
std::vector<RegionGroup> ListedRegions(const ClusterFindings& findings);

}  // namespace orrery
