#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "pd/state/records.h"

namespace orrery {

/// Measures how many failure domains replicas share; less is better. Element i is the number of pairs that share the i
/// + 1 widest location labels. It compares lexicographically: first zones, then racks, then hosts.
using Closeness = std::array<uint16_t, 8>;

/// A store's failure domains, as numbers that are cheap to compare.
struct Location {
  /// The largest number of zones that are distinguished.
  static constexpr size_t kZonesMax = 8;

  StoreLife life;
  /// Two stores have the same number at index i if they share the i + 1 widest location labels. 0 beyond the last.
  std::array<uint32_t, Closeness().size()> domains{};
  /// The index of the store's value of the widest label in which any stores differ, whatever that label is called. It
  /// is below kZonesMax, and 0 for all stores if the label has more than kZonesMax values.
  uint8_t zone = 0;
  uint32_t shard = 0;  ///< The value of the store's kShardLabel; 0 if it has none.

  friend bool operator==(const Location&, const Location&) = default;
};

/// Adds the pair of `a` and `b` to `closeness`.
inline void AddPair(const Location& a, const Location& b, Closeness& closeness) {
  for (size_t i = 0; i < closeness.size() && a.domains[i] != 0 && a.domains[i] == b.domains[i]; ++i) ++closeness[i];
}

/// The locations of the stores that were not removed. It is a plain value, and never suspends.
class Topology {
 public:
  /// Recomputes the locations from the current stores and location labels. A store whose labels are unchanged keeps its
  /// domain numbers.
  void Update(const std::map<StoreId, StoreRecord>& stores, const std::vector<std::string>& labels);

  /// nullptr if the store is unknown or was removed. Valid until the next Update.
  const Location* Find(StoreId store) const;
  /// Whether any store is a shard other than the first.
  bool has_shards() const { return has_shards_; }

 private:
  void NumberZones();

  /// The number of each failure domain, by the number of the enclosing domain and the label's value.
  std::map<std::pair<uint32_t, std::string>, uint32_t> domains_;
  std::vector<Location> locations_;  ///< Sorted by store id.
  bool has_shards_ = false;
};

}  // namespace orrery
