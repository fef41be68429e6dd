#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "api/traffic_api.h"

/// Combines the traffic reports of several stores, for `ctl hot` and the cluster page.
namespace orrery {

/// A key in the form that clients use, as opposed to its row key.
struct DataKey {
  std::string kind;  ///< "raw", "txn" or "redis"; "unknown" if `key` is a row key that cannot be parsed.
  Bytes key;
  uint32_t database = 0;  ///< Of Redis.
  uint32_t keyspace = 0;

  static DataKey OfRow(ByteView row_key);
  /// Its first row. Requires: a known kind, and numbers within their ranges. May yield.
  Bytes Row() const;

  auto operator<=>(const DataKey&) const = default;
};

/// Read and write requests per second.
struct RequestRate {
  double reads = 0;
  double writes = 0;
  double sum() const { return reads + writes; }
};

/// The request rates of keys and regions and the limits on keys, combined from the stores' traffic reports.
struct ClusterHeat {
  std::map<DataKey, RequestRate> keys;  ///< All rows of a Redis key count with that key.
  std::map<RegionId, RequestRate> regions;
  std::map<DataKey, uint32_t> limits;
  uint64_t refused = 0;

  void Add(const TrafficReport& report);
};

/// Returns the `most` entries with the highest rates, in descending order.
template <class Key>
std::vector<std::pair<Key, RequestRate>> Hottest(const std::map<Key, RequestRate>& rates, size_t most) {
  std::vector<std::pair<Key, RequestRate>> hottest(rates.begin(), rates.end());
  std::stable_sort(hottest.begin(), hottest.end(),
                   [](const auto& a, const auto& b) { return a.second.sum() > b.second.sum(); });
  if (hottest.size() > most) hottest.resize(most);
  return hottest;
}

}  // namespace orrery
