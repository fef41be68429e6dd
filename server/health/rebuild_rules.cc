#include "server/health/rebuild_rules.h"

#include <algorithm>

#include "runtime/base/function_ref.h"
#include "server/health/replica_census.h"

namespace orrery {
namespace {

bool IsDamaged(const StoreFindings* store) {
  return store != nullptr && store->process && store->process->fitness().damaged();
}

bool AllDescribeReplicas(const ClusterFindings& findings) {
  const auto describes = [](const StoreFindings& store) { return !store.reached.ok() || store.activity() != nullptr; };
  return findings.has_pd && findings.pd_reached.ok() && std::ranges::all_of(findings.stores, describes);
}

/// Whether every region is led, and `holds` for it, both as its leader and as the placement driver describe it.
bool HoldsForAllRegions(const ClusterFindings& findings, FunctionRef<bool(const RegionGroup&)> holds) {
  const ReplicaCensus census = CountReplicas(findings);
  return AllDescribeReplicas(findings) && !findings.regions.empty() && census.leaderless == 0 &&
         std::ranges::any_of(census.groups, &RegionGroup::placement_driver) &&
         std::ranges::all_of(census.groups, [&](const RegionGroup& group) { return group.led && holds(group); }) &&
         std::ranges::all_of(ListedRegions(findings), holds);
}

}  // namespace

bool IsDispensable(const ClusterFindings& findings, StoreId store, Departure departure) {
  return HoldsForAllRegions(findings, [](const RegionGroup&) { return true; }) &&
         ObstaclesToStopping(findings, store, departure).empty();
}

bool AwaitsMaintenance(const ClusterFindings& findings, StoreId store) {
  const auto is_in_maintenance = [store](const StoreFindings& other) {
    return other.overview.store != store && other.process && other.process->fitness().maintenance();
  };
  return std::ranges::any_of(findings.stores, is_in_maintenance) && !IsDispensable(findings, store);
}

bool IsNextToRebuild(const ClusterFindings& findings, StoreId store) {
  const auto next = std::ranges::find_if(findings.stores, [&](const StoreFindings& each) {
    return IsDamaged(&each) && each.process->activity().rebuilds_damaged() &&
           IsDispensable(findings, each.overview.store);
  });
  return next != findings.stores.end() && next->overview.store == store;
}

bool IsRebuilt(const ClusterFindings& findings, const StoreLife& self) {
  const auto is_earlier = [&](const RegionMember& member) {
    return member.life.store == self.store && member.life != self;
  };
  const auto names_earlier = [&](const RegionOverview& each) {
    return std::ranges::any_of(each.region.members, is_earlier);
  };
  return std::ranges::none_of(findings.regions, names_earlier) &&
         HoldsForAllRegions(findings, [&](const RegionGroup& group) {
           return !group.joint && group.useful == group.voters &&
                  (group.placement_driver || group.voters.size() >= findings.replicas);
         });
}

bool HasSpareCopies(const ClusterFindings& findings, StoreId store) {
  const auto is_sound = [&](StoreId holder) { return !IsDamaged(findings.Find(holder)); };
  return HoldsForAllRegions(findings, [&](const RegionGroup& group) {
    if (group.placement_driver && !group.voters.contains(store)) return true;
    return group.useful.size() >= 2 && std::ranges::any_of(group.useful, is_sound);
  });
}

bool LacksSpaceToRebuild(const ClusterFindings& findings, const StoreLife& self, uint32_t full_percent) {
  const StoreFindings* const own = findings.Find(self.store);
  if (own == nullptr || own->activity() == nullptr || own->activity()->capacity_bytes() == 0) return false;
  uint64_t wanted_bytes = 0;
  for (const RegionOverview& each : findings.regions) {
    const RegionMember* const member = each.region.MemberOn(self.store);
    const auto voters = static_cast<size_t>(std::ranges::count(each.region.members, false, &RegionMember::learner));
    const bool may_come = member == nullptr ? voters < findings.replicas : member->life != self;
    if (may_come) wanted_bytes = std::max(wanted_bytes, each.size_bytes);
  }
  // One percent early, because the placement driver has measurements of another moment.
  const uint64_t kept_free_bytes = own->activity()->capacity_bytes() / 100 * (101 - std::min(full_percent, 100U));
  return own->activity()->free_bytes() <= kept_free_bytes + wanted_bytes;
}

}  // namespace orrery
