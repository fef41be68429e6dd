#include "server/health/catch_up.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>

#include "server/health/replica_census.h"

namespace orrery {
namespace {

std::string WhyStateIsUnknown(const ClusterFindings& findings, const ReplicaCensus& census, StoreId store) {
  if (!findings.pd_reached.ok()) return "the placement driver does not answer";
  const StoreFindings* const own = findings.Find(store);
  if (own == nullptr) return fmt::format("store {} is not part of the cluster yet", store.value());
  if (!own->reached.ok()) return fmt::format("store {} does not answer", store.value());
  if (const StoreId old = findings.StoreWithoutActivity(); old.valid()) {
    return fmt::format("store {} runs a release that does not report who is caught up", old.value());
  }
  if (findings.regions.empty()) return "the cluster has no regions yet";
  if (findings.has_pd && std::ranges::none_of(census.groups, &RegionGroup::placement_driver)) {
    return "no leader reports the state of the placement driver";
  }
  return "";
}

/// For regions that no leader reports, the placement driver's list is all that is known.
std::string CheckUnreportedRegions(const ClusterFindings& findings, const ReplicaCensus& census, StoreId store) {
  const auto votes_here = [store](const RegionMember& member) { return !member.learner && member.life.store == store; };
  uint64_t listed = 0;
  for (const RegionOverview& each : findings.regions) {
    const auto voters = static_cast<size_t>(std::ranges::count(each.region.members, false, &RegionMember::learner));
    if (std::ranges::any_of(each.region.members, votes_here)) {
      ++listed;
    } else if (voters < findings.replicas) {
      return fmt::format("only {} of {} voters exist for region {}", voters, findings.replicas, each.region.id.value());
    }
  }
  uint64_t reported = 0;
  for (const RegionGroup& group : census.groups) {
    if (!group.placement_driver && group.voters.contains(store)) reported += group.regions;
  }
  if (reported >= listed) return "";
  return fmt::format("no leader reports {} of the regions of store {}", listed - reported, store.value());
}

}  // namespace

std::string WhyNotCaughtUp(const ClusterFindings& findings, StoreId store) {
  const ReplicaCensus census = CountReplicas(findings);
  if (std::string unknown = WhyStateIsUnknown(findings, census, store); !unknown.empty()) return unknown;
  for (const RegionGroup& group : census.groups) {
    if (group.voters.contains(store)) {
      if (!group.led) return "no leader for " + group.Name();
      if (!group.useful.contains(store)) return fmt::format("store {} is behind in {}", store.value(), group.Name());
    } else if (!group.placement_driver && group.voters.size() < findings.replicas) {
      return fmt::format("only {} of {} voters exist for {}", group.voters.size(), findings.replicas, group.Name());
    }
  }
  return census.leaderless == 0 ? "" : CheckUnreportedRegions(findings, census, store);
}

}  // namespace orrery
