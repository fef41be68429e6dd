// The work of a round of the planner, counted in steps, on clusters that are too large to be searched in one.

#include <doctest/doctest.h>

#include <algorithm>

#include "api/keys.h"
#include "pd/testing/large_cluster.h"

namespace orrery {
namespace {

using testing::LargeCluster;

/// The zones have 34, 33 and 33 stores, so the stores of the first stay emptier than the others.
constexpr uint64_t kScaleStores = 100;
constexpr uint64_t kScaleRegions = 30'000;
/// Less than it takes to look at every region once.
constexpr uint64_t kRoundStepsMax = 3 * kStepsPerRule;
static_assert(kRoundStepsMax < kScaleRegions * kStepsPerRegion);

void SettleWithin(LargeCluster& cluster, int rounds) {
  do {
    REQUIRE(rounds-- > 0);
    cluster.Perform(cluster.NextPlan());
  } while (!cluster.is_settled());
  CHECK(cluster.steps_max() < kRoundStepsMax);
}

/// The largest difference between two stores of a zone, as a part of what the emptier one holds.
double SpreadInZone(const ClusterView& view, uint64_t zone) {
  std::vector<double> bytes;
  for (uint64_t id = 1 + zone; id <= view.stores().size(); id += 3) {
    bytes.push_back(static_cast<double>(view.index().Of(StoreId(id)).weight));
  }
  return std::ranges::max(bytes) / std::ranges::min(bytes) - 1;
}

/// Reports the region again, after `change`.
template <class F>
void ChangeRegion(ClusterView& view, RegionId region, F&& change) {
  RegionReport report = *view.regions().Find(region);
  change(report);
  ++report.region.epoch.conf_version;
  REQUIRE(view.HearRegion(std::move(report)).ok());
}

/// Plans without carrying anything out, until the search is complete. Returns the regions that got an operator.
std::set<RegionId> SearchOnce(LargeCluster& cluster) {
  std::set<RegionId> ordered;
  for (int round = 0; round < 200; ++round) {
    const Plan plan = cluster.NextPlan();
    for (const Operator& what : plan.start) ordered.insert(what.region);
    if (plan.bookmark == PlanBookmark()) {
      CHECK(round > 0);
      CHECK(cluster.steps_max() < kRoundStepsMax);
      return ordered;
    }
  }
  FAIL("the search does not end");
  return ordered;
}

TEST_CASE("scale: zones of unequal size settle in bounded rounds, and a settled round visits no region") {
  LargeCluster cluster(kScaleStores, kScaleRegions);
  SettleWithin(cluster, 20);
  CHECK(cluster.returns() == 0);
  for (uint64_t zone = 0; zone < 3; ++zone) CHECK(SpreadInZone(cluster.view(), zone) < 0.03);
  const Plan settled = cluster.NextPlan();
  CHECK(settled.start.empty());
  CHECK(settled.steps < kScaleRegions);
}

TEST_CASE("scale: stores are drained in bounded rounds") {
  LargeCluster cluster(kScaleStores, kScaleRegions);
  for (const uint64_t store : {1, 2, 3, 4}) cluster.Drain(StoreId(store));
  SettleWithin(cluster, 40);
  for (const uint64_t store : {1, 2, 3, 4}) CHECK(cluster.view().index().Of(StoreId(store)).replicas == 0);
}

TEST_CASE("scale: a repair is found behind many that are impossible") {
  LargeCluster cluster(kScaleStores, kScaleRegions);
  cluster.Record(PdConfig{.balance_leaders = false, .balance_regions = false});
  const RegionId last(kFirstFreeId + kScaleRegions - 1);
  for (RegionId id(kFirstFreeId); id < last; id = RegionId(id.value() + 1)) {
    ChangeRegion(cluster.view(), id, [](RegionReport& report) {  // No majority.
      for (const RegionMember& member : report.region.members) {
        if (member.peer != report.leader) report.silent.push_back({.peer = member.peer, .since = hours(1)});
      }
    });
  }
  ChangeRegion(cluster.view(), last, [](RegionReport& report) {
    report.leader = PeerId(1);
    report.region.members.pop_back();
  });
  CHECK(Why(cluster.view(), {}, last).front().starts_with("An operator comes soon."));
  CHECK(SearchOnce(cluster) == std::set{last});
}

TEST_CASE("scale: the one replica that can move is found behind many stores that have none") {
  LargeCluster cluster(kScaleStores, kScaleRegions);
  cluster.Record(PdConfig{.balance_leaders = false});
  for (RegionId id(kFirstFreeId); id < RegionId(kFirstFreeId + kScaleRegions); id = RegionId(id.value() + 1)) {
    ChangeRegion(cluster.view(), id, [](RegionReport& report) { report.pending = {PeerId(1)}; });
  }
  // A region of the emptiest stores that have any, which are asked last.
  const auto fullest_store_of = [&](const auto& each) {
    uint64_t most = 0;
    for (const RegionMember& member : each.second.region.members) {
      most = std::max(most, cluster.view().index().Of(member.life.store).weight);
    }
    return most;
  };
  const RegionId movable = std::ranges::min_element(cluster.view().regions().by_id(), {}, fullest_store_of)->first;
  ChangeRegion(cluster.view(), movable, [](RegionReport& report) { report.pending.clear(); });
  CHECK(SearchOnce(cluster) == std::set{movable});
}

TEST_CASE("scale: small neighbours are found at the end of the keys, and then brought together without a pause") {
  LargeCluster cluster(kScaleStores, kScaleRegions);
  cluster.Record(PdConfig{.balance_leaders = false, .balance_regions = false});
  cluster.Record(ClusterVersion{kClusterVersion});
  cluster.Record(PdPolicy{.merge_after = seconds(1)});
  const auto key = [](uint64_t n) { return RowKey(KeyMode::kTransactional, Keyspace(), std::to_string(n)); };
  for (const uint64_t n : {0, 1}) {
    ChangeRegion(cluster.view(), RegionId(kFirstFreeId + n), [&](RegionReport& report) {
      report.region.begin = key(n);
      report.region.end = key(n + 1);
      ++report.region.epoch.version;
      report.size_bytes = 1 << 20;
    });
  }
  cluster.view().Advance(Instant());
  cluster.view().Advance(Instant() + seconds(2));
  Plan plan;
  int rounds = 0;
  while (plan.start.empty() && ++rounds < 20) plan = cluster.NextPlan();
  CHECK(rounds > 1);
  for (int moved = 0; moved < 3; ++moved) {
    REQUIRE(plan.start.size() == 1);
    CHECK(plan.start.front().steps.front().kind == Step::Kind::kAddLearner);
    cluster.Perform(plan);
    plan = cluster.NextPlan();
  }
  REQUIRE(plan.start.size() == 1);
  CHECK(plan.start.front().steps.front().kind == Step::Kind::kMerge);
  CHECK(cluster.steps_max() < kRoundStepsMax);
}

}  // namespace
}  // namespace orrery
