#include <algorithm>

#include "faults/cluster/sim_cluster.h"
#include "runtime/address_book.h"
#include "runtime/runtime.h"

// How far the replicas have come, and what holds the cluster up.

namespace orrery::faults {

bool SimCluster::Whole() const {
  const auto up = [&](StoreId store) { return Runs(store); };
  const std::set<StoreId> holders = Holders();
  return damaged().empty() && leaving_.empty() && OperatorIdle() && std::all_of(holders.begin(), holders.end(), up);
}

std::string SimCluster::WhyNotWhole() const {
  std::string why = OperatorIdle() ? "" : " operator busy;";
  for (const StoreId store : damaged()) {
    const char* const repair =
        shape_.placement ? "a group still counts on a replica that it has lost" : "the operator has not replaced it";
    why += " store " + ToString(store) + " damaged: " + (damage_.IsRotten(store) ? "its disk has rot" : repair) + ";";
  }
  for (const StoreId store : leaving_) why += " store " + ToString(store) + " not removed;";
  for (const StoreId store : Holders()) {
    if (!world_.IsUp(NodeIdOf(store))) why += " store " + ToString(store) + " down;";
    if (machines_.IsSearching(store)) why += " store " + ToString(store) + " has not joined;";
  }
  return why;
}

bool SimCluster::StoresKnowEachOther() const {
  std::set<StoreId> running = Holders();
  std::erase_if(running, [this](StoreId store) { return !Runs(store); });
  return std::ranges::all_of(running, [&](StoreId store) {
    const AddressBook& known = world_.RuntimeOf(NodeIdOf(store)).addresses;
    return std::ranges::all_of(running, [&](StoreId other) { return other == store || known.Find(NodeIdOf(other)); });
  });
}

std::vector<RegionId> SimCluster::Regions() const {
  if (!shape_.placement) return {kFirstRegion};
  std::vector<RegionId> regions{kPdRegion};
  for (const auto& [id, region] : oracle_.region_laws().regions()) regions.push_back(id);
  return regions;
}

std::set<StoreId> SimCluster::ReplicasOf(RegionId region) const {
  std::set<StoreId> replicas = shape_.placement ? oracle_.ElectorateOf(region).members : members();
  for (const StoreId store : damage_.absent()) replicas.erase(store);
  return replicas;
}

LogIndex SimCluster::Committed(RegionId region) const {
  LogIndex committed;
  for (const StoreId store : ReplicasOf(region)) {
    committed = std::max(committed, oracle_.StandingOf(store, region).value_or(ClusterOracle::Standing()).commit);
  }
  return committed;
}

SimCluster::Positions SimCluster::Committed() const {
  Positions positions;
  for (const RegionId region : Regions()) positions[region] = Committed(region);
  return positions;
}

bool SimCluster::AllApplied(const Positions& positions) const {
  return std::all_of(positions.begin(), positions.end(), [&](const auto& position) {
    if (oracle_.region_laws().WasAbsorbed(position.first)) return true;
    const std::set<StoreId> replicas = ReplicasOf(position.first);
    return std::all_of(replicas.begin(), replicas.end(), [&](StoreId store) {
      const auto standing = oracle_.StandingOf(store, position.first).value_or(ClusterOracle::Standing());
      return standing.applied >= position.second;
    });
  });
}

std::string_view SimCluster::Standstill(Duration patience) {
  const Positions committed = Committed();
  world_.RunFor(patience);
  const auto up = [&](StoreId store) { return Runs(store); };
  const std::set<StoreId> holders = Holders();
  if (!std::all_of(holders.begin(), holders.end(), up)) return "store-down";
  bool all_led = true;
  bool installing = false;
  bool behind = false;
  for (const auto& [region, position] : committed) {
    bool led = false;
    for (const StoreId store : ReplicasOf(region)) {
      const auto standing = oracle_.StandingOf(store, region).value_or(ClusterOracle::Standing());
      led = led || standing.leads;
      if (damaged().contains(store)) continue;  // It waits for the operator.
      installing = installing || standing.installing;
      behind = behind || standing.applied < position;
    }
    all_led = all_led && led;
  }
  if (!all_led) return "no-leader";
  if (installing) return "installing";
  if (behind) return "member-behind";
  return OperatorIdle() ? "clients" : "operator";
}

}  // namespace orrery::faults
