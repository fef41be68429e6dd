#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "api/region.h"
#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/inject/maintenance_operator.h"
#include "runtime/base/random.h"

namespace orrery::faults {

/// What people do to regions and stores where there is a placement driver: through the services that `orrery ctl` uses,
/// several things at a time, and often at a moment at which it cannot be done. Nothing of it is repeated until it
/// succeeds, but for ending a drain or a maintenance. Between events only.
class RegionOperator {
 public:
  /// `cluster` outlives the operator, which outlives the world's run.
  explicit RegionOperator(SimCluster& cluster) : cluster_(cluster) {}
  RegionOperator(const RegionOperator&) = delete;
  RegionOperator& operator=(const RegionOperator&) = delete;

  /// Begins what a fault says, of one of the kinds from kSplitRegion on. kConflict: there is no such region now.
  Status Begin(const FaultEntry& fault);
  /// The region that a fault without targets hits now; nullopt if there is none yet.
  std::optional<Region> Choose(const FaultEntry& fault) const;
  /// What was drained is kept from now on.
  void Stop() { stopped_ = true; }
  /// Nothing that Begin has begun is under way.
  bool idle() const { return under_way_ == 0; }

  /// Asks for a store to be drained until somebody agrees, and ends all other drains. An invalid store: only that.
  void DrainForGood(StoreId store);

 private:
  using Body = std::function<void(ClientHost&)>;

  void Run(const FaultEntry& fault, Body body);
  void Split(ClientHost& host, const Region& region, const Random& draw) const;
  void Transfer(ClientHost& host, const Region& region, Random draw) const;
  void Move(ClientHost& host, const Region& region, Random draw) const;
  void ChangeMembers(ClientHost& host, const Region& region, Random draw);
  void Readd(ClientHost& host, const Region& region, Random draw);
  /// Asks the region's leader, once. An invalid store is neither added nor removed.
  Status AskForChange(ClientHost& host, RegionId region, StoreId joins, StoreId leaves);
  void Remove(ClientHost& host, StoreId store);
  /// Whether the store may have a replica that was added without the placement driver, which cannot know of it at once.
  bool MayHaveOwnAddition(StoreId store) const;
  void Drain(ClientHost& host, StoreId store, Duration lasts) const;
  /// Stores without a replica of the region.
  std::vector<StoreId> Others(const Region& region) const;

  SimCluster& cluster_;
  size_t under_way_ = 0;
  bool stopped_ = false;
  /// The stores that AskForChange has ever added to a region, and how many of those requests are under way.
  std::map<StoreId, size_t> additions_;
  std::set<StoreId> removals_;  ///< The stores whose removal has been requested.
  MaintenanceOperator maintenance_{cluster_, stopped_};
};

}  // namespace orrery::faults
