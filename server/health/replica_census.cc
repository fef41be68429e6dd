#include "server/health/replica_census.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

namespace orrery {
namespace {

void AddVoter(const ClusterFindings& findings, const StoreLife& voter, bool lags, RegionGroup& group) {
  group.voters.insert(voter.store);
  const StoreFindings* store = findings.Find(voter.store);
  if (lags || store == nullptr || !store->reached.ok()) return;
  if (!store->process || store->process->incarnation() == voter.incarnation.value()) group.useful.insert(voter.store);
}

RegionGroup GroupOf(const ClusterFindings& findings, const clusterpb::ReplicaSet& set) {
  RegionGroup group{.regions = set.regions(),
                    .first = RegionId(set.first_region()),
                    .led = set.led(),
                    .joint = set.joint(),
                    .placement_driver = set.placement_driver()};
  for (const clusterpb::Process& voter : set.voters()) {
    AddVoter(findings, {StoreId(voter.store()), Incarnation(voter.incarnation())},
             std::ranges::count(set.lagging(), voter.store()) > 0, group);
  }
  return group;
}

/// The placement driver does not know who lags.
RegionGroup GroupOf(const ClusterFindings& findings, const Region& listed) {
  RegionGroup group{.regions = 1, .first = listed.id, .led = true};
  for (const RegionMember& member : listed.members) {
    if (!member.learner) AddVoter(findings, member.life, false, group);
  }
  return group;
}

void AddRegionsOfOldStores(const ClusterFindings& findings, std::vector<RegionGroup>& groups) {
  for (const RegionOverview& each : findings.regions) {
    const StoreFindings* leader = findings.Find(each.leader);
    if (leader == nullptr || !leader->reached.ok() || leader->activity() != nullptr) continue;
    groups.push_back(GroupOf(findings, each.region));
  }
}

/// Whether the group's first region lacks a leader for certain: no leader reports these voters, and a majority of them
/// have no leader for that region, or do not answer. A replica that is merely cut off or removed is alone in that.
bool IsConfirmedLeaderless(const ClusterFindings& findings, const RegionGroup& group,
                           const std::vector<RegionGroup>& led) {
  const auto has_same_voters = [&](const RegionGroup& other) {
    return !other.placement_driver && other.voters == group.voters;
  };
  const auto confirms = [&](StoreId voter) {
    const StoreFindings* store = findings.Find(voter);
    if (store == nullptr || store->activity() == nullptr) return store != nullptr && !store->reached.ok();
    return std::ranges::any_of(store->activity()->replica_sets(), [&](const clusterpb::ReplicaSet& set) {
      return !set.led() && RegionId(set.first_region()) == group.first;
    });
  };
  return !group.placement_driver && std::ranges::none_of(led, has_same_voters) &&
         2 * static_cast<size_t>(std::ranges::count_if(group.voters, confirms)) > group.voters.size();
}

}  // namespace

std::string RegionGroup::Name() const {
  if (placement_driver) return "the placement driver";
  if (regions <= 1) return "region " + ToString(first);
  return fmt::format("region {} and {} other{}", first.value(), regions - 1, regions == 2 ? "" : "s");
}

std::vector<RegionGroup> ListedRegions(const ClusterFindings& findings) {
  std::vector<RegionGroup> groups;
  groups.reserve(findings.regions.size());
  for (const RegionOverview& each : findings.regions) groups.push_back(GroupOf(findings, each.region));
  return groups;
}

ReplicaCensus CountReplicas(const ClusterFindings& findings) {
  ReplicaCensus census;
  // Each of their voters that answers reports the same regions.
  std::map<std::pair<bool, std::set<StoreId>>, RegionGroup> leaderless;
  for (const StoreFindings& store : findings.stores) {
    if (store.activity() == nullptr) continue;
    for (const clusterpb::ReplicaSet& set : store.activity()->replica_sets()) {
      RegionGroup group = GroupOf(findings, set);
      RegionGroup& place =
          group.led ? census.groups.emplace_back() : leaderless[{group.placement_driver, group.voters}];
      if (group.regions > place.regions) place = std::move(group);
    }
  }
  AddRegionsOfOldStores(findings, census.groups);
  uint64_t led = 0;
  for (const RegionGroup& group : census.groups) led += group.led && !group.placement_driver ? group.regions : 0;
  // A replica that is cut off, or was removed without its knowledge, has no leader although its region has one.
  const bool knows_regions = findings.has_pd ? findings.pd_reached.ok() : led > 0;
  if (knows_regions && findings.regions.size() > led) census.leaderless = findings.regions.size() - led;
  // Regions that were split off a moment ago are led but not listed, and can hide as many that lack a leader.
  for (const auto& [key, group] : leaderless) {
    if (knows_regions && census.leaderless == 0 && IsConfirmedLeaderless(findings, group, census.groups)) {
      census.leaderless = group.regions;
    }
  }
  for (auto& [key, group] : leaderless) {
    if (group.placement_driver ? findings.pd_reached.ok() : knows_regions && census.leaderless == 0) continue;
    if (!group.placement_driver && !knows_regions) census.leaderless += group.regions;
    census.groups.push_back(std::move(group));
  }
  return census;
}

}  // namespace orrery
