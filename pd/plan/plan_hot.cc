#include <fmt/core.h>

#include <algorithm>

#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {
namespace {

/// A store is relieved above so many times the average load.
constexpr double kHotStoreFactor = 1.3;
/// A move must lower the larger of the two stores' loads by this part: measurements vary.
constexpr double kHotGainMin = 0.1;
/// Redis clients draw leaders to their store up to this part of `hot_requests`, so that it does not give them back.
constexpr double kAttractionMax = 0.8;

/// A shard is idle beside a store that has this many times its load.
constexpr double kIdleShardFactor = 4;

struct LoadedRegion {
  const RegionReport* report = nullptr;
  const RegionLoad* load = nullptr;
};

struct StoreLoad {
  const StoreOutlook* store = nullptr;
  double per_second = 0;
  std::vector<LoadedRegion> regions = {};  ///< That it leads and could give away, the hottest first.
  bool is_involved = false;                ///< In an operator of this round.
  bool fills_loop = false;                 ///< Its requests fill its event loop, and a shard on its machine is idle.
  bool has_idle_shard = false;
};

/// The store that the region's Redis clients use, if it can lead the region. Any other leader adds a hop.
const StoreOutlook* PreferredLeader(const Outlook& outlook, const RegionReport& report, const RegionLoad& load) {
  const RegionMember* const member = report.region.MemberOn(load.origin);
  const StoreOutlook* const store = member == nullptr || member->learner ? nullptr : outlook.Find(load.origin);
  return store != nullptr && store->TakesLeaders() ? store : nullptr;
}

/// The average load hides one idle shard among many busy ones, and a number of requests says nothing of their cost.
void FindIdleShards(const Outlook& outlook, std::vector<StoreLoad>& loads) {
  if (!outlook.view().index().topology().has_shards()) return;
  std::map<std::string_view, const StoreLoad*> coolest_of_host;
  for (StoreLoad& load : loads) {
    if (load.store->host.empty()) continue;
    const StoreLoad& coolest = *coolest_of_host.try_emplace(load.store->host, &load).first->second;
    load.has_idle_shard = !coolest.store->has_full_loop && coolest.per_second * kIdleShardFactor < load.per_second;
    load.fills_loop = load.has_idle_shard && load.store->has_full_loop;
  }
}

/// The coolest first.
std::vector<StoreLoad> LoadsOfStores(const Outlook& outlook) {
  std::map<StoreId, StoreLoad> by_store;
  for (const StoreOutlook& store : outlook.stores()) {
    if (store.TakesLeaders()) by_store[store.life.store].store = &store;
  }
  for (const auto& [id, load] : outlook.view().activity().loads()) {
    const RegionReport* report = outlook.view().regions().Find(id);
    outlook.Spend(kStepsPerRegion);
    if (report == nullptr || report->Leader() == nullptr || report->region.epoch.version != load.load.version) continue;
    const auto leader = by_store.find(report->Leader()->life.store);
    if (leader == by_store.end()) continue;
    leader->second.per_second += static_cast<double>(load.load.per_second);
    leader->second.regions.push_back({.report = report, .load = &load.load});
  }
  std::vector<StoreLoad> loads;
  for (auto& [id, load] : by_store) {
    std::ranges::stable_sort(load.regions, std::greater(),
                             [](const LoadedRegion& each) { return each.load->per_second; });
    loads.push_back(std::move(load));
  }
  std::ranges::stable_sort(loads, {}, &StoreLoad::per_second);
  FindIdleShards(outlook, loads);
  return loads;
}

/// A busy store takes a region only if it is then about as loaded as the present leader is now. Relieve needs a larger
/// difference, so the two never undo each other.
void FollowClients(Outlook& outlook, const std::vector<StoreLoad>& loads) {
  const double load_max = outlook.view().policy().hot_requests * kAttractionMax;
  std::map<StoreId, double> expected;
  for (const StoreLoad& load : loads) expected[load.store->life.store] = load.per_second;
  for (const auto& [id, measured] : outlook.view().activity().loads()) {
    const RegionLoad& load = measured.load;
    if (!load.origin.valid()) continue;
    const RegionReport* const report = outlook.view().regions().Find(id);
    outlook.Spend(kStepsPerRegion);
    if (report == nullptr || report->Leader() == nullptr || outlook.LoadOf(*report) == 0) continue;
    const StoreOutlook* const to = PreferredLeader(outlook, *report, load);
    if (to == nullptr || to->life == report->Leader()->life || !IsSettled(outlook, *report)) continue;
    const auto requests = static_cast<double>(load.per_second);
    double& to_load = expected[to->life.store];
    double& from_load = expected[report->Leader()->life.store];
    if (to_load + requests > std::max(load_max, std::max(from_load, requests) + requests * kHotGainMin / 2)) continue;
    to_load += requests;
    from_load -= requests;
    outlook.Add({.region = id,
                 .purpose = Purpose::kBalance,
                 .reason = "is used by the Redis clients of " + Name(load.origin),
                 .steps = {TransferLeader(to->life)}});
  }
}

/// Makes `to` the leader of one of the regions of `from`, if that leaves it cooler than `from` is now.
std::optional<Operator> Relieve(const Outlook& outlook, const StoreLoad& from, const StoreLoad& to,
                                bool moves_replica) {
  const auto why = [&] {
    return fmt::format("{} serves {:.0f} requests a second, {} {:.0f}", Name(from.store->life.store), from.per_second,
                       Name(to.store->life.store), to.per_second);
  };
  const double gain_min = from.per_second * kHotGainMin;
  outlook.Spend(from.regions.size());
  for (const auto& [report, load] : from.regions) {
    if (to.per_second + static_cast<double>(load->per_second) > from.per_second - gain_min) continue;
    if (!moves_replica && report->region.MemberOn(to.store->life.store) != nullptr) {
      return Operator{.region = report->region.id,
                      .purpose = Purpose::kBalance,
                      .reason = "is hot: " + why(),
                      .steps = {TransferLeader(to.store->life)}};
    }
    const auto moves = moves_replica ? FindMoves(outlook, *report, from.store->life.store, *to.store) : std::nullopt;
    if (!moves) continue;
    Operator move = ReplaceAll(outlook, *report, *moves, Purpose::kBalance, why());
    move.steps.push_back(TransferLeader(to.store->life));
    return move;
  }
  return std::nullopt;
}

std::optional<Operator> SplitHottest(const Outlook& outlook, const StoreLoad& from) {
  const PdPolicy& policy = outlook.view().policy();
  for (const LoadedRegion& each : from.regions) {
    const RegionReport* report = each.report;
    const RegionLoad& load = *each.load;
    const bool fills_loop = from.fills_loop && 2 * static_cast<double>(load.per_second) > from.per_second;
    if (load.per_second < policy.hot_requests && !fills_loop) break;
    // Its clients stay at one store, where a command over both parts would cost far more than it does now.
    if (PreferredLeader(outlook, *report, load) != nullptr) continue;
    if (!policy.adapt_raw && !HoldsTransactions(report->region)) continue;
    if (load.split_key <= report->region.begin || !report->region.Contains(load.split_key)) continue;
    return Operator{.region = report->region.id,
                    .purpose = Purpose::kBalance,
                    .reason = fmt::format("is too hot for one store: {} requests a second", load.per_second),
                    .steps = {Split(report->region, {load.split_key})}};
  }
  return std::nullopt;
}

std::optional<Operator> CoolDown(const Outlook& outlook, StoreLoad& from, std::vector<StoreLoad>& loads) {
  // Below `hot_requests`, FollowClients would take back the regions of the store's own clients.
  const bool keeps_own = from.per_second < outlook.view().policy().hot_requests;
  std::erase_if(from.regions, [&](const LoadedRegion& each) {
    return !IsSettled(outlook, *each.report) || (keeps_own && each.load->origin == from.store->life.store);
  });
  if (from.regions.empty()) return std::nullopt;
  const auto least = static_cast<double>(from.regions.back().load->per_second);
  for (const bool moves_replica : {false, true}) {
    for (StoreLoad& to : loads) {
      if (to.per_second + least >= from.per_second) break;
      std::optional<Operator> what = to.is_involved ? std::nullopt : Relieve(outlook, from, to, moves_replica);
      to.is_involved |= what.has_value();
      if (what) return what;
    }
  }
  return SplitHottest(outlook, from);
}

}  // namespace

void PlanHot(Outlook& outlook) {
  const ClusterView& view = outlook.view();
  if (view.policy().hot_requests == 0 || view.activity().loads().empty()) return;
  std::vector<StoreLoad> loads = LoadsOfStores(outlook);
  FollowClients(outlook, loads);
  if (view.activity().is_settling()) return;
  double average = 0;
  for (const StoreLoad& load : loads) average += load.per_second / static_cast<double>(loads.size());
  for (auto from = loads.rbegin(); from != loads.rend(); ++from) {
    const bool stands_out = from->has_idle_shard || from->per_second >= average * kHotStoreFactor;
    const bool is_hot = from->fills_loop || (stands_out && from->per_second >= view.policy().hot_requests);
    std::optional<Operator> what = !is_hot || from->is_involved ? std::nullopt : CoolDown(outlook, *from, loads);
    if (!what) continue;
    from->is_involved = true;
    what->moves_load = true;
    outlook.Add(*std::move(what));
  }
}

}  // namespace orrery
