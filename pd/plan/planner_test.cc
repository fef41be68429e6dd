#include "pd/plan/planner.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "api/pd/leader_rank.h"
#include "pd/requests.h"
#include "pd/testing/view_builder.h"
#include "runtime/base/random.h"

using namespace orrery;
using testing::ViewBuilder;

namespace {

constexpr StoreLife On(uint64_t store, uint64_t incarnation = 1) {
  return {StoreId(store), Incarnation(incarnation)};
}

/// The steps that the planner orders for the region; none if it orders nothing.
std::vector<Step> Steps(const ViewBuilder& cluster, uint64_t region) {
  for (const Operator& what : MakePlan(cluster.view, {}).start) {
    if (what.region == RegionId(region)) return what.steps;
  }
  return {};
}

std::string WhyText(const ViewBuilder& cluster, uint64_t region) {
  std::string text;
  for (const std::string& sentence : Why(cluster.view, {}, RegionId(region))) text += sentence + "\n";
  return text;
}

bool Says(const ViewBuilder& cluster, uint64_t region, std::string_view part) {
  const std::string text = WhyText(cluster, region);
  CAPTURE(text);
  CAPTURE(part);
  const bool says = text.find(part) != std::string::npos;
  CHECK(says);
  return says;
}

using StepList = std::vector<Step>;

}  // namespace

TEST_CASE("Planner: a missing replica comes as a learner, and then votes") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Region(2, {1, 2});
  CHECK(Steps(cluster, 2) == StepList{AddLearner(On(3)), Promote(On(3))});
  CHECK(Says(cluster, 2, "it has 2 replicas of 3"));
}

TEST_CASE("Planner: a missing replica without another place fills a refilling store up to its reserve") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Region(2, {1, 2}, 64);
  const auto steps_with = [&](uint64_t free_mebibytes, bool refilling) {
    const StoreReport report{
        .life = On(3), .capacity_bytes = 1000 << 20, .free_bytes = free_mebibytes << 20, .refilling = refilling};
    REQUIRE(cluster.view.HearStore(report).ok());
    return Steps(cluster, 2);
  };
  CHECK(steps_with(70, false).empty());
  CHECK(steps_with(60, true).empty());
  CHECK(steps_with(70, true) == StepList{AddLearner(On(3)), Promote(On(3))});
  cluster.Store(4);
  CHECK(steps_with(70, true) == StepList{AddLearner(On(4)), Promote(On(4))});
}

TEST_CASE("Planner: a store whose address is in doubt gets no replica, for a repair or for balance") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4);
  for (uint64_t region = 2; region < 30; ++region) cluster.Region(region, {1, 2, 3});
  const auto fills_fourth = [&] {
    return std::ranges::any_of(MakePlan(cluster.view, {}).start,
                               [](const Operator& what) { return what.steps.front() == AddLearner(On(4)); });
  };
  CHECK(fills_fourth());
  REQUIRE(cluster.view.HearStore({.life = On(4), .address_in_doubt = true}).ok());
  CHECK_FALSE(fills_fourth());

  ViewBuilder small;
  small.Store(1).Store(2).Store(3).Region(2, {1, 2});
  REQUIRE(small.view.HearStore({.life = On(3), .address_in_doubt = true}).ok());
  CHECK(Steps(small, 2).empty());
  CHECK(Says(small, 2, "has an address that other stores have not reached"));
}

TEST_CASE("Planner: a repair does not wait for a split that was asked for") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Region(2, {1, 2});
  cluster.Region(3, {1, 2, 3});
  Operators operators;
  for (const RegionId id : {RegionId(2), RegionId(3)}) {
    const Region& region = cluster.view.regions().Find(id)->region;
    REQUIRE(operators.Start(RequestSplit(cluster.view, id, {}).value(), region, Instant()).ok());
  }
  const Plan plan = MakePlan(cluster.view, operators.under_way());
  REQUIRE(plan.start.size() == 1);
  CHECK(plan.start[0].steps == StepList{AddLearner(On(3)), Promote(On(3))});
  CHECK(operators.Start(plan.start[0], cluster.view.regions().Find(RegionId(2))->region, Instant()).ok());
}

TEST_CASE("Planner: replicas move to matching shards, although a split was asked for") {
  ViewBuilder cluster;
  cluster.Store(1, "a").Store(2, "b").Store(3, "c").Store(4, "a").Label(4, "shard", "1");
  const Region region = cluster.Region(2, {2, 3, 4}).region;
  Operators operators;
  REQUIRE(operators.Start(RequestSplit(cluster.view, region.id, {}).value(), region, Instant()).ok());
  const Plan plan = MakePlan(cluster.view, operators.under_way());
  REQUIRE(plan.start.size() == 1);
  CHECK(plan.start[0].steps.front() == AddLearner(On(1)));
}

TEST_CASE("Planner: nothing is ordered where all is well, and it says so") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Region(2, {1, 2, 3});
  CHECK(MakePlan(cluster.view, {}).start.empty());
  CHECK(Says(cluster, 2, "It has all its replicas"));
  CHECK(Says(cluster, 9, "Region 9 is not known"));
}

TEST_CASE("Planner: a silent replica is waited for, then replaced") {
  ViewBuilder cluster(3, {.down_after = seconds(60)});
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3});
  cluster.Silence(seconds(30), {1, 2, 4});
  CHECK(Steps(cluster, 2).empty());
  CHECK(Says(cluster, 2, "Its replica on store 3 is silent, and is replaced after 60 s"));
  cluster.Silence(seconds(30), {1, 2, 4});
  CHECK(Steps(cluster, 2) == StepList{AddLearner(On(4)), Promote(On(4), On(3)), Remove(On(3))});
}

TEST_CASE("Planner: time in which the placement driver itself was paused makes nobody silent") {
  ViewBuilder cluster(3, {.down_after = seconds(60)});
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3});
  cluster.view.Advance(cluster.now);
  cluster.view.Advance(cluster.now + hours(1));
  CHECK(MakePlan(cluster.view, {}).start.empty());
}

TEST_CASE("Planner: a replica that only its leader misses is replaced, too") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4);
  cluster.Region(2, {1, 2, 3}).silent = {{.peer = PeerId(3), .since = hours(1)}};
  cluster.Say();
  CHECK(Steps(cluster, 2).front() == AddLearner(On(4)));
}

TEST_CASE("Planner: without a majority nothing is ordered") {
  ViewBuilder cluster(3, {.down_after = seconds(60)});
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3});
  cluster.Silence(seconds(90), {1, 4});
  CHECK(MakePlan(cluster.view, {}).start.empty());
  CHECK(Says(cluster, 2, "Only 1 of its 3 replicas answer"));
}

TEST_CASE("Planner: a store without its disk is no member any more, and may become one again") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Region(2, {1, 2, 3});
  cluster.Store(3, "", StoreState::kUp, 2);
  CHECK(Steps(cluster, 2) == StepList{Remove(On(3))});
  cluster.report.region.members.pop_back();
  cluster.Say();
  CHECK(Steps(cluster, 2) == StepList{AddLearner(On(3, 2)), Promote(On(3, 2))});
}

TEST_CASE("Planner: a draining store hands over what it leads, then gives its replicas away") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3});
  cluster.Store(1, "", StoreState::kDraining);
  CHECK(Steps(cluster, 2) ==
        StepList{AddLearner(On(4)), TransferLeader(On(2), On(1)), Promote(On(4), On(1)), Remove(On(1))});
  cluster.Store(4, "", StoreState::kDraining);
  CHECK(Steps(cluster, 2).empty());
  const DrainProgress progress = DrainProgressOf(cluster.view, {}, StoreId(1));
  CHECK(progress.replicas == 1);
  CHECK(progress.moving == 0);
  CHECK(progress.blocked.size() >= 2);
  CHECK(Says(cluster, 2, "No store can take another replica: store 1 has one already"));
  CHECK(Says(cluster, 2, "store 4 is draining"));
}

TEST_CASE("Planner: a draining store is not called empty while a region is unknown") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3});
  CHECK(DrainProgressOf(cluster.view, {}, StoreId(4)).replicas == 0);
  cluster.Store(4, "", StoreState::kDraining);
  const DrainProgress progress = DrainProgressOf(cluster.view, {}, StoreId(4));
  CHECK(progress.replicas == 1);
  CHECK(progress.blocked.at(0).contains("has not reported yet"));
  cluster.report.region.begin = cluster.report.region.end = "";
  ++cluster.report.region.epoch.version;
  cluster.Say();
  CHECK(DrainProgressOf(cluster.view, {}, StoreId(4)).replicas == 0);
}

TEST_CASE("Planner: a leader that moves within the preferred zone leads there again at once") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3});
  cluster.Store(1, "", StoreState::kDraining);
  for (const uint64_t store : {2, 3}) REQUIRE(cluster.view.HearStore({.life = On(store), .leader_rank = 1}).ok());
  CHECK(Steps(cluster, 2) == StepList{AddLearner(On(4)), TransferLeader(On(2), On(1)), Promote(On(4), On(1)),
                                      Remove(On(1)), TransferLeader(On(4), On(2))});
}

TEST_CASE("Planner: the only replica moves without its leadership getting lost") {
  ViewBuilder cluster(1);
  cluster.Store(1).Store(2).Region(2, {1});
  cluster.Store(1, "", StoreState::kDraining);
  CHECK(Steps(cluster, 2) == StepList{AddLearner(On(2)), Promote(On(2)), TransferLeader(On(2), On(1)), Remove(On(1))});
}

TEST_CASE("Planner: of replicas too many the silent one goes, and none that the majority needs") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3, 4});
  cluster.Silence(seconds(30), {1, 2, 4});
  CHECK(Steps(cluster, 2) == StepList{Remove(On(3))});
  // Store 1 shall lose its replica, and there are two too many; but two are silent, and the other three are a majority.
  ViewBuilder large;
  large.Store(1).Store(2).Store(3).Store(4).Store(5).Region(2, {2, 1, 3, 4, 5});
  large.Store(1, "", StoreState::kDraining);
  large.Silence(seconds(30), {1, 2, 3});
  CHECK(Steps(large, 2) == StepList{Remove(On(4))});
}

TEST_CASE("Planner: what an interrupted operator has left is used or removed") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4);
  cluster.Region(2, {1, 2, 3, 4}).region.members.back().learner = true;
  cluster.Say();
  CHECK(Steps(cluster, 2) == StepList{Remove(On(4))});
  cluster.Store(3, "", StoreState::kDraining);
  CHECK(Steps(cluster, 2) == StepList{AddLearner(On(4)), Promote(On(4), On(3)), Remove(On(3))});
}

TEST_CASE("Planner: replicas on one host move apart, and balance brings none together") {
  ViewBuilder cluster;
  cluster.Store(1, "a").Store(2, "a").Store(3, "b").Region(2, {1, 2, 3});
  CHECK(MakePlan(cluster.view, {}).start.empty());  // There is no third host.
  cluster.Store(4, "c");
  const std::vector<Step> steps = Steps(cluster, 2);
  REQUIRE(!steps.empty());
  CHECK(steps.front() == AddLearner(On(4)));

  ViewBuilder uneven;
  uneven.Store(1, "a").Store(2, "b").Store(3, "c").Store(4, "c");
  for (uint64_t id = 2; id < 10; ++id) uneven.Region(id, {1 + id % 3, 1 + (id + 1) % 3, 1 + (id + 2) % 3});
  for (const Operator& what : MakePlan(uneven.view, {}).start) {
    if (what.steps.front().kind != Step::Kind::kAddLearner) continue;
    CHECK(what.steps.back() == Remove(On(3)));  // Store 4 takes over only from its neighbour.
  }
}

TEST_CASE("Planner: a store gets no more at a time than it may, and balance leaves room") {
  ViewBuilder cluster(3, {.moves_per_store = 4});
  cluster.Store(1).Store(2).Store(3);
  for (uint64_t id = 2; id < 42; ++id) cluster.Region(id, {1 + id % 3, 1 + (id + 1) % 3, 1 + (id + 2) % 3});
  cluster.Store(4);
  const auto arriving = [&] {
    size_t count = 0;
    for (const Operator& what : MakePlan(cluster.view, {}).start) {
      count += what.steps.front() == AddLearner(On(4)) ? 1 : 0;
    }
    return count;
  };
  CHECK(arriving() == 2);
  cluster.Store(3, "", StoreState::kDraining);
  CHECK(arriving() == 4);
}

TEST_CASE("Planner: leaders go over a third store if they must") {
  // 1 leads three, 2 two and 3 one; 1 and 3 have no region in common.
  ViewBuilder cluster(2, {.balance_regions = false});
  cluster.Store(1).Store(2).Store(3);
  for (uint64_t id = 2; id < 5; ++id) cluster.Region(id, {1, 2});
  cluster.Region(5, {2, 3});
  cluster.Region(6, {2, 3});
  cluster.Region(7, {3, 2});
  const std::vector<Operator> start = MakePlan(cluster.view, {}).start;
  REQUIRE(start.size() == 2);
  CHECK(start[0].steps == StepList{TransferLeader(On(2), On(1))});
  CHECK(start[1].steps == StepList{TransferLeader(On(3), On(2))});
}

TEST_CASE("Planner: what grows and shrinks a little moves nothing back and forth") {
  ViewBuilder cluster;
  Random random(3);
  for (uint64_t id = 1; id <= 5; ++id) cluster.Store(id);
  std::map<uint64_t, std::vector<uint64_t>> places;
  for (uint64_t id = 2; id < 42; ++id) places[id] = {1, 2, 3};
  size_t moves = 0;
  size_t late_moves = 0;
  for (int round = 0; round < 600; ++round) {
    for (auto& [id, stores] : places) cluster.Region(id, stores, 60 + random.Below(8));
    for (const Operator& what : MakePlan(cluster.view, {}).start) {
      if (what.steps.front().kind != Step::Kind::kAddLearner) continue;
      std::vector<uint64_t>& stores = places[what.region.value()];
      std::replace(stores.begin(), stores.end(), what.steps.back().store.store.value(),
                   what.steps.front().store.store.value());
      ++moves;
      late_moves += round > 100 ? 1 : 0;
    }
  }
  CHECK(moves >= 40);
  CHECK(late_moves <= 2);
}

TEST_CASE("Requests: nonsense is refused by name") {
  ViewBuilder cluster;
  cluster.Store(1).Store(2).Store(3).Store(4).Region(2, {1, 2, 3});
  const RegionId region(2);
  const Bytes begin = cluster.report.region.begin;
  CHECK(RequestSplit(cluster.view, RegionId(9), {}).code() == StatusCode::kNotFound);
  CHECK(RequestSplit(cluster.view, region, {"\xff"}).code() == StatusCode::kInvalidArgument);
  CHECK(RequestSplit(cluster.view, region, {begin}).code() == StatusCode::kInvalidArgument);
  CHECK(RequestSplit(cluster.view, region, {begin + "b", begin + "a"}).code() == StatusCode::kInvalidArgument);
  CHECK(RequestSplit(cluster.view, region, {begin + "a", begin + "b"}).ok());
  CHECK(RequestTransfer(cluster.view, region, StoreId(4)).code() == StatusCode::kConflict);
  CHECK(RequestTransfer(cluster.view, region, StoreId(9)).code() == StatusCode::kNotFound);
  CHECK(RequestTransfer(cluster.view, region, StoreId(3)).value().steps == StepList{TransferLeader(On(3))});
  CHECK(RequestMove(cluster.view, region, StoreId(4), StoreId(4)).code() == StatusCode::kConflict);
  CHECK(RequestMove(cluster.view, region, StoreId(1), StoreId(2)).code() == StatusCode::kConflict);
  CHECK(RequestMove(cluster.view, region, StoreId(3), StoreId(4)).value().steps ==
        StepList{AddLearner(On(4)), Promote(On(4), On(3)), Remove(On(3))});
  REQUIRE(cluster.view.HearStore({.life = On(4), .leader_rank = kUnreachableRank}).ok());
  CHECK(RequestMove(cluster.view, region, StoreId(3), StoreId(4)).code() == StatusCode::kConflict);
}

TEST_CASE(
    "Requests: regions that were split in one place are scattered, one wish at a time, until that gains nothing") {
  ViewBuilder cluster;
  for (uint64_t id = 1; id <= 6; ++id) cluster.Store(id);
  std::map<uint64_t, std::vector<uint64_t>> places;  // The first leads.
  for (uint64_t id = 2; id < 14; ++id) places[id] = {1, 2, 3};
  bool changed = true;
  for (int round = 0; changed; ++round) {
    REQUIRE(round < 20);
    changed = false;
    for (auto& [id, stores] : places) {
      for (auto& [other, where] : places) cluster.Region(other, where);
      const Result<Operator> what = RequestScatter(cluster.view, {}, RegionId(id));
      REQUIRE(what.ok());
      for (const Step& step : what->steps) {
        const auto on = std::find(stores.begin(), stores.end(), step.store.store.value());
        if (step.kind == Step::Kind::kAddLearner) stores.push_back(step.store.store.value());
        if (step.kind == Step::Kind::kRemove) stores.erase(on);
        if (step.kind == Step::Kind::kTransferLeader) std::iter_swap(stores.begin(), on);
        changed = true;
      }
      REQUIRE(stores.size() == 3);
    }
  }
  std::map<uint64_t, int> replicas;
  std::map<uint64_t, int> leaders;
  for (const auto& [id, stores] : places) {
    ++leaders[stores.front()];
    for (const uint64_t store : stores) ++replicas[store];
  }
  for (uint64_t store = 1; store <= 6; ++store) {
    CHECK_MESSAGE(std::abs(replicas[store] - 6) <= 1, store, ": ", replicas[store]);
    CHECK_MESSAGE(std::abs(leaders[store] - 2) <= 1, store, ": ", leaders[store]);
  }
}

// Figures, not checks; skipped unless asked for: build/release/orrery_pd_test -tc="Bench*" -ns
TEST_CASE("Bench: a round of the planner" * doctest::skip()) {
  for (const uint64_t stores : {5U, 100U}) {
    ViewBuilder cluster;
    Random random(1);
    for (uint64_t id = 1; id <= stores; ++id) cluster.Store(id, "host " + std::to_string(id));
    for (uint64_t id = 2; id < 10'002; ++id) {
      cluster.Region(id, {1 + id % stores, 1 + (id + 1) % stores, 1 + (id + 2) % stores});
    }
    for (const char* state : {"balanced", "one store drains"}) {
      const auto start = std::chrono::steady_clock::now();
      constexpr int kRounds = 20;
      size_t made = 0;
      for (int i = 0; i < kRounds; ++i) made += MakePlan(cluster.view, {}).start.size();
      const std::chrono::duration<double, std::milli> spent = std::chrono::steady_clock::now() - start;
      std::printf("10,000 regions on %3d stores, %-16s: %6.1f ms, %zu operators\n", static_cast<int>(stores), state,
                  spent.count() / kRounds, made / kRounds);
      cluster.Store(1, "host 1", StoreState::kDraining);
    }
  }
}
