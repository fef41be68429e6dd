// The work of a round of the planner, counted in steps, on clusters that are too large to be searched in one.

#include <doctest/doctest.h>

#include <algorithm>

#include "api/keys/keys.h"
#include "pd/coordinator.h"
#include "pd/resolved_marks.h"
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

TEST_CASE("scale: a cluster that grows from three stores keeps its regions on few sets of stores") {
  for (const uint64_t stores : {24, 26}) {
    CAPTURE(stores);
    LargeCluster cluster(stores, 2'400, 3);
    SettleWithin(cluster, 40);
    CHECK(cluster.MeanPeers() <= (stores % 3 == 0 ? 3 : 8));  // Of the 16 or 17 in other zones.
    for (uint64_t zone = 0; zone < 3; ++zone) CHECK(SpreadInZone(cluster.view(), zone) < 0.06);
  }
}

TEST_CASE("scale: a drain ignores the sets of stores, and the store's return restores its set") {
  LargeCluster cluster(24, 2'400, 3);
  SettleWithin(cluster, 40);
  const double peers = cluster.MeanPeers();
  cluster.Drain(StoreId(4));
  SettleWithin(cluster, 40);
  CHECK(cluster.view().index().Of(StoreId(4)).replicas == 0);
  CHECK(SpreadInZone(cluster.view(), 1) < 0.06);
  CHECK(cluster.MeanPeers() > peers);
  StoreRecord record = cluster.state().stores().at(StoreId(4));
  record.state = StoreState::kUp;
  cluster.Record(record);
  SettleWithin(cluster, 40);
  CHECK(cluster.MeanPeers() <= 4);
}

constexpr uint64_t kFullRegions = 100'000;

/// What each store would report of the regions that it leads.
std::map<StoreId, std::vector<const RegionReport*>> ReportsByStore(const ClusterView& view) {
  std::map<StoreId, std::vector<const RegionReport*>> reports;
  for (const auto& [id, report] : view.regions().by_id()) reports[report.Leader()->life.store].push_back(&report);
  return reports;
}

void CheckTakeover(LargeCluster& cluster) {
  Coordinator successor(cluster.state(), Instant());
  uint64_t requests_max = 0;
  uint64_t heard = 0;
  for (const auto& [store, reports] : ReportsByStore(cluster.view())) {
    requests_max = std::max(requests_max, (reports.size() + kRegionReportsMax - 1) / kRegionReportsMax);
    for (const RegionReport* report : reports) heard += successor.HearRegion(*report, Instant()).ok() ? 1 : 0;
  }
  CHECK(requests_max <= 5);
  CHECK(heard == kFullRegions);
}

/// Stores report two steps of the safe point, and the last one again. The regions' keys stand for transactional ones.
void CheckGarbageReports(const ClusterView& view) {
  const Bytes first = RowKey(KeyMode::kTransactional, Keyspace(), "");
  const auto by_store = ReportsByStore(view);
  ResolvedMarks marks;
  for (const uint64_t mark : {1, 2, 2}) {
    const Timestamp before = marks.Least();
    for (const auto& [store, reports] : by_store) {
      CHECK(marks.Least() == before);
      const uint64_t steps = marks.steps();
      for (const RegionReport* report : reports) {
        const uint64_t place = report->region.id.value() - kFirstFreeId;
        marks.Raise(place == 0 ? first : first + report->region.begin,
                    place == kFullRegions - 1 ? Bytes() : first + report->region.end, Timestamp(mark));
      }
      CHECK(marks.steps() - steps <= 9 * reports.size());
    }
    CHECK(marks.Least() == Timestamp(mark));
    CHECK(marks.by_key().ranges() == 2);
  }
}

/// All other stores go on reporting until `lost` counts as down.
void CheckRepairOf(LargeCluster& cluster, StoreId lost) {
  cluster.Record(PdConfig{.down_after = seconds(20), .moves_per_store = 1000, .leader_moves = 1000});
  for (const RegionId region : cluster.view().index().RegionsOn(lost)) {
    ChangeRegion(cluster.view(), region, [lost](RegionReport& report) {
      const std::vector<RegionMember>& members = report.region.members;
      if (report.Leader()->life.store == lost) report.leader = members[members[0].life.store == lost ? 1 : 0].peer;
    });
  }
  for (int second = 0; second <= 20; ++second) {
    cluster.view().Advance(Instant() + seconds(second));
    for (const auto& [id, store] : cluster.state().stores()) {
      if (id != lost) REQUIRE(cluster.view().HearStore({.life = store.life}).ok());
    }
  }
  SettleWithin(cluster, 40);
  CHECK(cluster.view().index().Of(lost).replicas == 0);
}

TEST_CASE("scale: with 100 stores and 100,000 regions, no report and no round does work for every region") {
  LargeCluster cluster(kScaleStores, kFullRegions);
  SettleWithin(cluster, 40);
  CHECK(cluster.NextPlan().steps < kFullRegions);
  CheckTakeover(cluster);
  CheckGarbageReports(cluster.view());
  CheckRepairOf(cluster, StoreId(2));
}

}  // namespace
}  // namespace orrery
