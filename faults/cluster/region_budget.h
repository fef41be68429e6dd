#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "api/region.h"
#include "faults/invariants/oracles.h"

namespace orrery::faults {

/// The fault budget of a cluster with PD. It decides which stores may lose their durable state while every region, and
/// PD's own group, keeps an intact majority. Changes nothing in the cluster.
class RegionBudget {
 public:
  /// `oracle` outlives the budget. `replicas` is what the driver gives each region.
  RegionBudget(const ClusterOracle& oracle, uint32_t replicas) : oracle_(oracle), replicas_(replicas) {}

  /// Whether all of `damaged` may be lost together. `absent` stores never come back, and no region with data counts on
  /// them any more. The driver moves replicas at any time, so every region is taken to end up on the damaged stores.
  bool Tolerates(const std::set<StoreId>& damaged, const std::set<StoreId>& absent) const;
  /// A request to remove one voter is on its way, and can take effect until the region's members change.
  void OnShrinkAsked(RegionId region);

  /// The replicas that the store has now are gone.
  void OnReplicasLost(StoreId store);
  /// Whether a region with data still names a lost replica on the store.
  bool DataCountsOnLost(StoreId store) const;
  /// The same for the placement driver's group.
  bool DriverCountsOnLost(StoreId store) const { return CountsOnLost(oracle_.region_laws().driver_group(), store); }

 private:
  /// The fewest voters that the region may come to have without anybody asking for more than was asked.
  size_t VotersOf(const Region& region) const;
  bool CountsOnLost(const Region& region, StoreId store) const;

  const ClusterOracle& oracle_;
  uint32_t replicas_;
  std::map<RegionId, uint64_t> shrinking_;  ///< The conf_version at which a removal was last asked for.
  std::vector<StoreLife> lost_;
};

}  // namespace orrery::faults
