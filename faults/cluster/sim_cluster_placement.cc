#include <fmt/core.h>

#include <algorithm>

#include "faults/cluster/sim_cluster.h"
#include "runtime/base/probe.h"

// Stores that are damaged or leave in a cluster with a placement driver, which has to repair the regions by itself.

namespace orrery::faults {
namespace {

constexpr Duration kDownAfterMax = seconds(60);

}  // namespace

std::set<StoreId> SimCluster::Holders() const {
  if (!shape_.placement) return members_;
  std::set<StoreId> holders(stores_.begin(), stores_.end());
  for (const StoreId store : absent_) holders.erase(store);
  return holders;
}

bool SimCluster::MayLeave(StoreId store) const {
  std::set<StoreId> staying = Holders();
  for (const StoreId leaves : leaving_) staying.erase(leaves);
  if (staying.erase(store) == 0) return false;
  std::set<uint64_t> hosts;
  for (const StoreId stays : staying) hosts.insert(HostOf(stays));
  return hosts.size() >= shape_.replicas();
}

bool SimCluster::ReplacesDownStores() const {
  return shape_.driver.down_after <= kDownAfterMax;
}

void SimCluster::SwitchOff(StoreId store) {
  ORRERY_ASSERT(shape_.placement);
  world_.Crash(NodeIdOf(store), sim::CrashKind::kPowerLoss);
  absent_.insert(store);
  leaving_.erase(store);
  rotten_.erase(store);
  rebuilding_.erase(store);
  damaged_.insert(store);
  budget_.OnReplicasLost(store);
  oracle_.OnDiskLost(store);
}

bool SimCluster::TryShrink(RegionId region) {
  if (!damaged_.empty()) return false;
  budget_.OnShrinkAsked(region);
  return true;
}

void SimCluster::LookAtRepairs() {
  std::erase_if(damaged_, [this](StoreId store) {
    if (rotten_.contains(store) || budget_.DataCountsOnLost(store)) return false;
    // Only an operator takes an absent store out of the driver's group; the budget goes on counting it there.
    if (!absent_.contains(store) && budget_.DriverCountsOnLost(store)) return false;
    ++replaced_;
    ORRERY_PROBE(world_.probes(), "faults.placement.repaired");
    return true;
  });
}

std::string SimCluster::Misplaced() const {
  for (const auto& [id, region] : oracle_.region_laws().regions()) {
    for (const RegionMember& member : region.members) {
      if (!member.learner && !absent_.contains(member.life.store)) continue;
      return fmt::format("{} has a {} on store {}", ToString(region), member.learner ? "learner" : "voter",
                         member.life.store.value());
    }
    if (region.members.size() == shape_.replicas()) continue;
    return fmt::format("{} has {} replicas of {}", ToString(region), region.members.size(), shape_.replicas());
  }
  const Region& group = oracle_.region_laws().driver_group();
  for (const StoreId founder : members_) {
    const RegionMember* member = group.MemberOn(founder);
    if (absent_.contains(founder) || (member != nullptr && !member->learner)) continue;
    return fmt::format("store {} has no vote in the placement driver's group", founder.value());
  }
  return "";
}

}  // namespace orrery::faults
