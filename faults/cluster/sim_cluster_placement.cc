#include <fmt/core.h>

#include <algorithm>

#include "faults/cluster/sim_cluster.h"

// Stores that leave in a cluster with a placement driver, which has to repair the regions by itself.

namespace orrery::faults {
namespace {

constexpr Duration kDownAfterMax = seconds(60);

}  // namespace

std::set<StoreId> SimCluster::Holders() const {
  if (!shape_.placement) return members();
  std::set<StoreId> holders(stores_.begin(), stores_.end());
  for (const StoreId store : damage_.absent()) holders.erase(store);
  return holders;
}

bool SimCluster::MayLeave(StoreId store) const {
  std::set<StoreId> staying = Holders();
  for (const StoreId leaves : leaving_) staying.erase(leaves);
  if (staying.erase(store) == 0) return false;
  std::set<uint64_t> hosts;
  for (const StoreId stays : staying) hosts.insert(HostOf(shape_, stays));
  return hosts.size() >= shape_.replicas();
}

bool SimCluster::ReplacesDownStores() const {
  return shape_.driver.down_after <= kDownAfterMax;
}

void SimCluster::SwitchOff(StoreId store) {
  leaving_.erase(store);
  damage_.SwitchOff(store);
}

std::string SimCluster::Misplaced() const {
  for (const auto& [id, region] : oracle_.region_laws().regions()) {
    for (const RegionMember& member : region.members) {
      if (!member.learner && !damage_.absent().contains(member.life.store)) continue;
      return fmt::format("{} has a {} on store {}", ToString(region), member.learner ? "learner" : "voter",
                         member.life.store.value());
    }
    if (region.members.size() == shape_.replicas()) continue;
    return fmt::format("{} has {} replicas of {}", ToString(region), region.members.size(), shape_.replicas());
  }
  const Region& group = oracle_.region_laws().driver_group();
  for (const StoreId founder : members()) {
    const RegionMember* member = group.MemberOn(founder);
    if (damage_.absent().contains(founder) || (member != nullptr && !member->learner)) continue;
    return fmt::format("store {} has no vote in the placement driver's group", founder.value());
  }
  return "";
}

}  // namespace orrery::faults
