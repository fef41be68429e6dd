#include "faults/invariants/stop_permit_invariant.h"

#include <fmt/core.h>

#include <optional>
#include <set>

#include "faults/cluster/sim_cluster.h"
#include "faults/state/serving_layers.h"
#include "raft/region/store/store.h"
#include "server/node/store_data.h"

namespace orrery::faults {
namespace {

bool IsAbsent(sim::World& world, const StoreLife& life) {
  if (!world.IsUp(NodeIdOf(life.store))) return true;
  const std::optional<NodeLayers> layers = ServingLayers(world, NodeIdOf(life.store));
  return layers && layers->data.store().parts().self != life;
}

}  // namespace

TrueGroups TrueGroupsOf(SimCluster& cluster) {
  TrueGroups groups;
  const auto add = [&](RegionId id, const Region& region) {
    TrueVoters& group =
        groups[id] = {.electorate = cluster.oracle().ElectorateOf(id), .conf_version = region.epoch.conf_version};
    for (const RegionMember& member : region.members) {
      // A store's lost directory may linger as a learner while its new one already votes.
      if (member.learner || !IsAbsent(cluster.world(), member.life)) continue;
      group.absent[member.life.store] = cluster.world().BootCount(NodeIdOf(member.life.store));
    }
  };
  add(kPdRegion, cluster.oracle().region_laws().driver_group());
  for (const auto& [id, region] : cluster.oracle().region_laws().regions()) add(id, region);
  return groups;
}

std::string CheckStopPermit(StoreId store, const TrueGroups& before, const TrueGroups& after) {
  for (const auto& [region, group] : after) {
    const auto earlier = before.find(region);
    if (earlier == before.end() || earlier->second.conf_version != group.conf_version) continue;
    if (earlier->second.electorate != group.electorate || group.electorate.halves.size() != 1) continue;
    std::set<StoreId> staying = group.electorate.halves.front();
    if (staying.erase(store) == 0) continue;
    for (const auto& [member, boots] : group.absent) {
      const auto then = earlier->second.absent.find(member);
      if (then != earlier->second.absent.end() && then->second == boots) staying.erase(member);
    }
    if (group.electorate.IsQuorum(staying)) continue;
    return fmt::format("store {} was allowed to stop, but region {} keeps only {} of its {} voters without it",
                       store.value(), region.value(), staying.size(), group.electorate.halves.front().size());
  }
  return "";
}

}  // namespace orrery::faults
