#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "pd/records.h"

namespace orrery {

/// How closely replicas stand together, the less the better: how many pairs of them share the widest location label,
/// the two widest, and so on. Compares lexicographically: first zones, then racks, then hosts.
using Closeness = std::array<uint16_t, 8>;

/// Where a store stands, as numbers that are cheap to compare.
struct Location {
  /// More zones than this are not told apart.
  static constexpr size_t kZonesMax = 8;

  StoreLife life;
  /// Two stores have the same number at index i if they share the i + 1 widest location labels. 0 beyond the last.
  std::array<uint32_t, Closeness().size()> domains{};
  /// Numbers the values of the widest label in which any stores differ, whatever its name. Below kZonesMax; 0 for all
  /// stores if there are more values.
  uint8_t zone = 0;
  uint32_t shard = 0;  ///< Its kShardLabel.

  friend bool operator==(const Location&, const Location&) = default;
};

/// Adds the pair of `a` and `b` to `closeness`.
inline void AddPair(const Location& a, const Location& b, Closeness& closeness) {
  for (size_t i = 0; i < closeness.size() && a.domains[i] != 0 && a.domains[i] == b.domains[i]; ++i) ++closeness[i];
}

/// The locations of the stores that were not removed. A value; never suspends.
class Topology {
 public:
  /// Takes over the current stores and location labels. A store whose labels are unchanged keeps its domains.
  void Update(const std::map<StoreId, StoreRecord>& stores, const std::vector<std::string>& labels);

  /// nullptr if the store is unknown or was removed. Valid until the next Update.
  const Location* Find(StoreId store) const;
  /// Whether any store is a shard other than the first.
  bool has_shards() const { return has_shards_; }

 private:
  void NumberZones();

  std::map<std::pair<uint32_t, std::string>, uint32_t> domains_;  ///< By the enclosing domain and the label's value.
  std::vector<Location> locations_;                               ///< By store id.
  bool has_shards_ = false;
};

}  // namespace orrery
