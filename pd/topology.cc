#include "pd/topology.h"

#include <algorithm>
#include <set>

#include "api/pd/labels.h"
#include "runtime/base/parse_digits.h"

namespace orrery {

void Topology::Update(const std::map<StoreId, StoreRecord>& stores, const std::vector<std::string>& labels) {
  locations_.clear();
  has_shards_ = false;
  for (const auto& [id, store] : stores) {
    if (store.state == StoreState::kTombstone) continue;
    Location location{.life = store.life};
    uint32_t domain = 0;
    for (size_t i = 0; i < std::min(labels.size(), location.domains.size()); ++i) {
      const auto label = store.labels.find(labels[i]);
      const std::string value = label == store.labels.end() ? "" : label->second;
      domain = domains_.try_emplace({domain, value}, static_cast<uint32_t>(domains_.size() + 1)).first->second;
      location.domains[i] = domain;
    }
    if (const auto shard = store.labels.find(kShardLabel); shard != store.labels.end()) {
      location.shard = ParseDigits<uint32_t>(shard->second).value_or(0);
    }
    has_shards_ |= location.shard != 0;
    locations_.push_back(location);
  }
  NumberZones();
}

void Topology::NumberZones() {
  for (size_t level = 0; level < Closeness().size(); ++level) {
    std::set<uint32_t> zones;
    for (const Location& location : locations_) zones.insert(location.domains[level]);
    if (zones.size() > Location::kZonesMax) return;
    if (zones.size() <= 1) continue;
    for (Location& location : locations_) {
      location.zone = static_cast<uint8_t>(std::distance(zones.begin(), zones.find(location.domains[level])));
    }
    return;
  }
}

const Location* Topology::Find(StoreId store) const {
  const auto found = std::ranges::lower_bound(locations_, store, {}, [](const Location& at) { return at.life.store; });
  return found == locations_.end() || found->life.store != store ? nullptr : &*found;
}

}  // namespace orrery
