#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <map>
#include <utility>
#include <vector>

#include "api/pd_reports.h"
#include "pd/region_map.h"
#include "pd/topology.h"

namespace orrery {

/// What a region counts for balance, in bytes: its size, but at least 1 MiB, so that empty ones are spread, too.
inline uint64_t BalanceWeight(const RegionReport& report) {
  return std::max(report.size_bytes, uint64_t{1} << 20);
}

/// The regions of each store, updated with every report, so that a round of the planner need not visit all regions.
/// A value; never suspends. References into it are valid until it is changed.
class RegionIndex {
 public:
  /// What the planner can tell about a replica without looking its region up.
  struct Shape {
    bool leads = false;  ///< First, so that followers sort before leaders.
    /// The region has no learner, no member that its leader misses, and none on a store that is gone.
    bool is_regular = true;
    bool mixes_shards = false;
    uint32_t members = 0;
    Closeness closeness{};
    std::array<uint8_t, Location::kZonesMax> in_zone{};  ///< Members, by Location::zone.

    friend auto operator<=>(const Shape&, const Shape&) = default;
  };

  struct Entry {
    RegionId region;
    uint64_t weight = 0;  ///< As BalanceWeight.

    friend bool operator==(const Entry&, const Entry&) = default;
  };

  /// A store's replicas of one shape. Never empty.
  struct Group {
    std::vector<Entry> entries;      ///< By region id.
    uint64_t lightest = UINT64_MAX;  ///< The least of their weights.

    friend bool operator==(const Group&, const Group&) = default;
  };

  struct Holdings {
    uint32_t replicas = 0;
    uint32_t leaders = 0;
    uint64_t weight = 0;
    std::map<Shape, Group> groups;
    /// The other members of the regions that the store leads. Sorted.
    std::vector<std::pair<StoreId, RegionId>> followers;

    friend bool operator==(const Holdings&, const Holdings&) = default;
  };

  /// Requires: the region is not in the index.
  void Add(const RegionReport& report);
  /// Requires: `report` is what the index was last told of the region.
  void Remove(const RegionReport& report);
  /// As Remove and Add, but cheap if only the size has changed.
  void Replace(const RegionReport& before, const RegionReport& after);
  /// As Topology::Update, and regroups the regions of stores whose location has changed. Requires: the index holds
  /// exactly `regions`.
  void Relocate(const std::map<StoreId, StoreRecord>& stores, const std::vector<std::string>& labels,
                const RegionMap<RegionReport>& regions);

  const Topology& topology() const { return topology_; }
  /// Every store that a region names, also those that are unknown or removed.
  const std::map<StoreId, Holdings>& stores() const { return stores_; }
  /// Empty if the store has no replica.
  const Holdings& Of(StoreId store) const;
  /// The regions with a replica on `store`, by id.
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
