#include "faults/inject/frozen_faults.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <string_view>

#include "faults/scenario/run_features.h"

namespace orrery::faults {
namespace {

struct FrozenKind {
  std::string_view feature;
  FaultKind kind;
  std::string_view words;
};

constexpr std::string_view kFrozenDeaf = "faults.frozen.deaf";
constexpr FrozenKind kFrozenKinds[] = {
    {"faults.frozen.down", FaultKind::kKill, "is down"},
    {"faults.frozen.paused", FaultKind::kPause, "is paused"},
    {"faults.frozen.slow", FaultKind::kSlowStore, "is slow"},
    {"faults.frozen.hung", FaultKind::kStuckDisk, "has a hanging disk"},
    {"faults.frozen.isolated", FaultKind::kPartitionIsolate, "is cut off"},
    {kFrozenDeaf, FaultKind::kPartitionOneWay, "receives nothing"},
    {"faults.frozen.mute", FaultKind::kPartitionOneWay, "can send nothing"},
    {"faults.frozen.link", FaultKind::kClogPair, "is cut off from store"},
};

constexpr double kFrozenShare = 0.75;
/// A kind that the run also has among its changing faults is so many times more likely.
constexpr size_t kOwnKindWeight = 6;
constexpr double kCloggedShare = 0.75;
constexpr Duration kFrozenFor = hours(1);
constexpr size_t kRelayingStoresMin = 3;

/// In the order in which they are tried as outsiders. A fault matters most at a leader, or where it has lasted.
std::vector<StoreId> FrozenCandidates(SimCluster& cluster, Random random) {
  const std::set<StoreId> core = CoreWithout(cluster, {});
  std::vector<StoreId> stores(core.begin(), core.end());
  for (size_t i = stores.size(); i > 1; --i) std::swap(stores[i - 1], stores[random.Below(i)]);
  const std::vector<RegionId> regions = cluster.Regions();
  const StoreId leader = cluster.oracle().LeaderOf(regions[random.Below(regions.size())]);
  const bool aims_at_leader = random.Chance(0.5);
  std::stable_partition(stores.begin(), stores.end(), [&](StoreId store) {
    return aims_at_leader ? store == leader : !cluster.world().IsUp(NodeIdOf(store));
  });
  return stores;
}

/// Whether the two stores can learn of a relay while their link is broken. A store that joins or registers later
/// becomes known through the placement driver, which is of no use if that itself needs the link.
bool CanFindRelay(const SimCluster& cluster, StoreId one, StoreId other) {
  const std::vector<RegionId> regions = cluster.Regions();
  const Electorate first = cluster.oracle().ElectorateOf(regions.front());
  if (first.IsQuorum(CoreWithout(cluster, {one})) || first.IsQuorum(CoreWithout(cluster, {other}))) return true;
  return std::ranges::any_of(CoreWithout(cluster, {one, other}), [&](StoreId store) {
    const auto has_store = [&](RegionId id) { return cluster.oracle().ElectorateOf(id).members.contains(store); };
    return cluster.KnownToClients(store) || std::ranges::any_of(regions, has_store);
  });
}

void AddFrozenFault(SimCluster& cluster, const FrozenKind& kind, StoreId store, Random random, FrozenFaults& frozen) {
  FaultEntry fault{.id = fmt::format("frozen#{}", store.value()),
                   .kind = kind.kind,
                   .lasts = kFrozenFor,
                   .targets = {NodeIdOf(store)}};
  if (kind.kind == FaultKind::kSlowStore) fault.how = random.Chance(0.5) ? "disk" : "network";
  if (kind.kind == FaultKind::kPartitionIsolate || kind.kind == FaultKind::kPartitionOneWay) {
    const bool spares_clients = random.Chance(0.5);
    for (const NodeId node : cluster.world().nodes()) {
      if (node != NodeIdOf(store) && !(spares_clients && IsClientNode(node))) fault.others.push_back(node);
    }
    // A partition also ends the connections by which the other direction would go on working, while a clog keeps them.
    if (kind.kind == FaultKind::kPartitionOneWay && random.Chance(kCloggedShare)) fault.kind = FaultKind::kClogOneWay;
    if (kind.feature == kFrozenDeaf) std::swap(fault.targets, fault.others);
  }
  frozen.words += fmt::format("{}store {} {}", frozen.words.empty() ? "" : " and ", store.value(), kind.words);
  frozen.outsiders.insert(store);
  frozen.faults.push_back(std::move(fault));
}

}  // namespace

void DrawFrozenKind(const Random& random, const std::vector<FaultPlan>& faults, bool may_crash,
                    sim::ChoiceOptions& choices) {
  Random draw = random.Split("frozen");
  if ((faults.empty() && !may_crash) || !draw.Chance(kFrozenShare)) return;
  std::vector<std::string_view> features;
  for (const FrozenKind& each : kFrozenKinds) {
    if (each.kind == FaultKind::kKill && !may_crash) continue;
    const bool is_own = std::ranges::count(faults, each.kind, &FaultPlan::kind) > 0;
    features.insert(features.end(), is_own ? kOwnKindWeight : 1, each.feature);
  }
  choices.buggify_sites.emplace(features[draw.Below(features.size())], true);
}

FrozenFaults ChooseFrozenFaults(SimCluster& cluster, const Random& random) {
  const auto* const kind = std::ranges::find_if(
      kFrozenKinds, [&](const FrozenKind& each) { return HasFeature(cluster.world().choices(), each.feature); });
  if (kind == std::end(kFrozenKinds) || !CanServe(cluster, CoreWithout(cluster, {}))) return {};
  FrozenFaults frozen;
  for (const StoreId store : cluster.damaged()) AddFrozenFault(cluster, kFrozenKinds[0], store, random, frozen);
  const std::vector<StoreId> candidates = FrozenCandidates(cluster, random.Split("order"));
  if (kind->kind == FaultKind::kClogPair) {
    // A store of release 0.1.0 neither relays nor is relayed to.
    if (!frozen.faults.empty() || candidates.size() < kRelayingStoresMin || cluster.shape().mixed_releases ||
        !CanFindRelay(cluster, candidates[0], candidates[1])) {
      return frozen;
    }
    return {.faults = {{.id = "frozen#link",
                        .kind = random.Split("closed").Chance(0.5) ? FaultKind::kPartitionHalves : kind->kind,
                        .lasts = kFrozenFor,
                        .targets = {NodeIdOf(candidates[0])},
                        .others = {NodeIdOf(candidates[1])}}},
            .words = fmt::format("store {} {} {}", candidates[0].value(), kind->words, candidates[1].value())};
  }
  for (const StoreId store : candidates) {
    std::set<StoreId> core = CoreWithout(cluster, frozen.outsiders);
    core.erase(store);
    if (!CanServe(cluster, core)) continue;
    Random own = random.Split(store.value());
    AddFrozenFault(cluster, *kind, store, own.Split("how"), frozen);
    if (own.Chance(0.5)) break;
  }
  return frozen;
}

std::set<StoreId> CoreWithout(const SimCluster& cluster, const std::set<StoreId>& outsiders) {
  std::set<StoreId> core = cluster.Holders();
  // Without a placement driver, a spare votes before the operator has finished adding it.
  if (!cluster.shape().placement) core.insert(cluster.stores().begin(), cluster.stores().end());
  std::erase_if(core, [&](StoreId store) { return outsiders.contains(store) || cluster.damaged().contains(store); });
  return core;
}

bool CanServe(const SimCluster& cluster, const std::set<StoreId>& core) {
  const std::vector<RegionId> regions = cluster.Regions();
  const auto has_quorum = [&](RegionId region) { return cluster.oracle().CanElect(region, core); };
  const auto is_known = [&](StoreId store) { return core.contains(store) && cluster.KnownToClients(store); };
  return std::ranges::all_of(regions, has_quorum) &&
         std::ranges::any_of(cluster.oracle().ElectorateOf(regions.front()).members, is_known);
}

}  // namespace orrery::faults
