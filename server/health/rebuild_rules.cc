#include "server/health/rebuild_rules.h"

#include <algorithm>

#include "server/health/diagnosis.h"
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

/// Whether every region is led, and `holds` for it.
bool HoldsForAllRegions(const ClusterFindings& findings, FunctionRef<bool(const RegionGroup&)> holds) {
  const ReplicaCensus census = CountReplicas(findings);
  return AllDescribeReplicas(findings) && !findings.regions.empty() && census.leaderless == 0 &&
         std::ranges::any_of(census.groups, &RegionGroup::placement_driver) &&
         std::ranges::all_of(census.groups, [&](const RegionGroup& group) { return group.led && holds(group); });
}

}  // namespace

bool IsDispensable(const ClusterFindings& findings, StoreId store) {
  return HoldsForAllRegions(findings, [](const RegionGroup&) { return true; }) &&
         ObstaclesToStopping(findings, store).empty();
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

bool HasSoundCopies(const ClusterFindings& findings, StoreId store) {
  const auto is_sound = [&](StoreId other) { return other != store && !IsDamaged(findings.Find(other)); };
  return HoldsForAllRegions(findings, [&](const RegionGroup& group) {
    return std::ranges::count_if(group.useful, is_sound) >= 2 || !group.voters.contains(store);
  });
}

}  // namespace orrery
