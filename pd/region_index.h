#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <map>
#include <utility>
#include <vector>

#include "api/pd/pd_reports.h"
#include "pd/state/region_map.h"
#include "pd/topology.h"

namespace orrery {

/// A region's weight for balancing, in bytes: its size, but at least 1 MiB, so that empty regions are spread too.
inline uint64_t BalanceWeight(const RegionReport& report) {
  return std::max(report.size_bytes, uint64_t{1} << 20);
}

/// Indexes the regions of each store, so that a round of the planner need not visit all regions. Every report updates
/// it. It is a plain value, and never suspends. References into it are valid until it is changed.
class RegionIndex {
 public:
  /// The properties of a replica that the planner can check without looking up its region.
  struct Shape {
    /// Whether the replica is the leader. This field is first, so that followers sort before leaders.
    bool leads = false;
    /// True if the region has no learner, no member that is silent towards its leader, and none on a store that is
    /// gone.
    bool is_regular = true;
    bool mixes_shards = false;
    uint32_t members = 0;
    Closeness closeness{};
    std::array<uint8_t, Location::kZonesMax> in_zone{};  ///< The number of members in each Location::zone.

    friend auto operator<=>(const Shape&, const Shape&) = default;
  };

  struct Entry {
    RegionId region;
    uint64_t weight = 0;  ///< The region's BalanceWeight, in bytes.

    friend bool operator==(const Entry&, const Entry&) = default;
  };

  /// The replicas of one store that look alike to the planner, because they have the same Shape. Never empty.
  struct Group {
    std::vector<Entry> entries;      ///< Sorted by region id.
    uint64_t lightest = UINT64_MAX;  ///< The smallest weight in `entries`.

    friend bool operator==(const Group&, const Group&) = default;
  };

  /// The replicas of one store, with their counts and total weight.
  struct Holdings {
    uint32_t replicas = 0;
    uint32_t leaders = 0;
    uint64_t weight = 0;
    std::map<Shape, Group> groups;
    /// The store and region id of every other member of the regions that this store leads, sorted.
    std::vector<std::pair<StoreId, RegionId>> followers;

    friend bool operator==(const Holdings&, const Holdings&) = default;
  };

  /// Requires: the region is not in the index.
  void Add(const RegionReport& report);
  /// Requires: `report` is the region's last report that was added to the index.
  void Remove(const RegionReport& report);
  /// Equivalent to Remove and then Add, but cheap if only the size has changed.
  void Replace(const RegionReport& before, const RegionReport& after);
  /// Calls Topology::Update, and regroups the regions of stores whose location has changed. Requires: the index holds
  /// exactly `regions`.
  void Relocate(const std::map<StoreId, StoreRecord>& stores, const std::vector<std::string>& labels,
                const RegionMap<RegionReport>& regions);

  const Topology& topology() const { return topology_; }
  /// The replicas of every store that any region names, including unknown and removed stores.
  const std::map<StoreId, Holdings>& stores() const { return stores_; }
  /// The replicas of `store`; empty if it has none.
  const Holdings& Of(StoreId store) const;
  /// The regions with a replica on `store`, sorted by id.
  std::vector<RegionId> RegionsOn(StoreId store) const;
  /// The weight of all regions, each counted once.
  uint64_t weight() const { return weight_; }

 private:
  Shape ShapeOf(const RegionReport& report) const;

  Topology topology_;
  std::map<StoreId, Holdings> stores_;
  Holdings nothing_;
  uint64_t weight_ = 0;
};

}  // namespace orrery
