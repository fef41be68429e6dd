#include "faults/invariants/request_invariant.h"

#include <doctest/doctest.h>

#include <optional>

#include "faults/invariants/sight_scene.h"
#include "faults/run/simulation.h"

namespace orrery::faults {
namespace {

constexpr RegionId kOtherRegion{9};

/// Store 4 holds only the other region.
struct RequestScene : SightScene {
  static constexpr StoreId kFour{4};
  TroubleLog log{seconds(4)};
  RequestInvariant invariant{log};
  RegionSights others;
  RequestInvariant::Request request;
  Reach reach = Reach::kQuorum;
  std::optional<RegionTap::Attempt> awaited;  ///< The client sends it again every second.

  RequestScene() {
    sight.stores.push_back({.id = kFour});
    others[kOtherRegion].electorate = {.members = {kFour}, .halves = {{kFour}}};
    Wait(seconds(10));
  }
  void Wait(Duration span) {
    Pass(span, [this] {
      log.Look(With(others), {{kClientNode, ""}});
      if (awaited)
        invariant.OnAwaits(request, (sight.now - request.began) / seconds(1), *awaited, sight.now, sight.now);
      invariant.Look(request, sight.now);
      invariant.FollowEnded(sight.now);
      return std::string();
    });
  }
  void Ask() {
    request = {.needs = {.process = kClientNode, .regions = {kFirstRegion}, .reach = reach},
               .began = sight.now,
               .timeout = seconds(5)};
  }
  uint64_t Judged() const { return invariant.JudgedForTimeouts().judged; }
  /// The kind of the violation, if any, after a request that fails at its deadline.
  std::string TimeOut() {
    Ask();
    Wait(seconds(5));
    return invariant.OnAnswered(request, false, false).kind;
  }
  /// The same after so many that fail at once.
  std::string Fail(uint32_t times, bool may_be_refused = false) {
    std::string kind;
    for (uint32_t i = 0; i < times && kind.empty(); ++i) {
      Wait(milliseconds(100));
      Ask();
      kind = invariant.OnAnswered(request, false, may_be_refused).kind;
    }
    return kind;
  }
};

TEST_CASE("RequestInvariant: a timeout needs a fault in the request's own regions") {
  RequestScene scene;
  SUBCASE("no fault") {
    CHECK(scene.TimeOut() == "timeout");
    CHECK(scene.Judged() == 1);
  }
  SUBCASE("a fault elsewhere") {
    scene.Store(RequestScene::kFour).ails = "paused";
    CHECK(scene.TimeOut() == "timeout");
  }
  SUBCASE("no leader, and no fault that explains it") {
    scene.Store(RequestScene::kOne).leads = false;
    CHECK(scene.TimeOut() == "timeout");
  }
  SUBCASE("a fault in a follower, while there is a quorum") {
    scene.Store(RequestScene::kThree).ails = "paused";
    CHECK(scene.TimeOut() == "timeout");
    scene.Store(RequestScene::kTwo).ails = "paused";
    CHECK(scene.TimeOut().empty());
  }
  SUBCASE("a fault in a follower that has to confirm a merge") {
    scene.Store(RequestScene::kThree).ails = "paused";
    scene.sight.needs_all = "merge";
    CHECK(scene.TimeOut().empty());
  }
  SUBCASE("a fault in a follower that another store may ask, until it has been noticed") {
    scene.reach = Reach::kIndirect;
    scene.Store(RequestScene::kThree).ails = "paused";
    CHECK(scene.TimeOut().empty());
    CHECK(scene.TimeOut().empty());
    CHECK(scene.TimeOut() == "timeout");
  }
  SUBCASE("one attempt at a faulty follower, but not the next ones") {
    scene.Store(RequestScene::kThree).ails = "paused";
    scene.awaited = RegionTap::Attempt{.store = RequestScene::kThree, .first_hop = RequestScene::kThree};
    CHECK(scene.TimeOut() == "timeout");
    CHECK(scene.request.longest_stall == milliseconds(4100));
  }
  SUBCASE("a short fault in the leader, but not the time before and after it") {
    scene.Ask();
    scene.Wait(seconds(2));
    scene.Store(RequestScene::kOne).ails = "paused";
    scene.Wait(milliseconds(500));
    scene.Store(RequestScene::kOne).ails = "";
    scene.Wait(milliseconds(2500));
    CHECK(scene.invariant.OnAnswered(scene.request, false, false).kind == "timeout");
  }
  SUBCASE("a fault in any member of a region whose members are all needed, until its repair") {
    scene.reach = Reach::kMembers;
    scene.Store(RequestScene::kThree).ails = "damaged";
    CHECK(scene.TimeOut().empty());
    CHECK(scene.Judged() == 0);
    scene.Store(RequestScene::kThree).ails = "";
    CHECK(scene.TimeOut() == "timeout");
  }
  SUBCASE("an election after a fault, but not for ever") {
    scene.Store(RequestScene::kOne) = {.id = RequestScene::kOne, .life = 1};
    CHECK(scene.TimeOut().empty());
    CHECK(scene.TimeOut() == "timeout");
  }
  SUBCASE("the client is cut off from the leader, but not from a follower") {
    scene.Cut(RequestScene::kClientNode, NodeIdOf(RequestScene::kTwo));
    CHECK(scene.TimeOut() == "timeout");
    scene.Cut(RequestScene::kClientNode, NodeIdOf(RequestScene::kOne));
    CHECK(scene.TimeOut().empty());
  }
}

TEST_CASE("RequestInvariant: a success counts as judged only if a failure at its deadline would have been reported") {
  RequestScene scene;
  scene.Ask();
  uint64_t judged = 0;
  SUBCASE("no fault") {
    judged = 1;
  }
  SUBCASE("a follower fails") {
    scene.Store(RequestScene::kThree).ails = "paused";
    judged = 1;
  }
  SUBCASE("the leader fails right after the answer") {
    scene.Store(RequestScene::kOne).ails = "paused";
  }
  SUBCASE("its deadline is too near") {
    scene.request.timeout = seconds(1);
  }
  CHECK(scene.invariant.OnAnswered(scene.request, true, false).kind.empty());
  CHECK(scene.Judged() == 0);
  scene.Wait(seconds(6));
  CHECK(scene.Judged() == judged);
  CHECK(scene.invariant.JudgedForTimeouts().total == 1);
}

TEST_CASE("RequestInvariant: operations that had a healthy leader and quorum do not all fail") {
  constexpr uint32_t kMax = RequestInvariant::kFailuresMax;
  RequestScene scene;
  scene.Store(RequestScene::kThree).ails = "down";
  CHECK(scene.Fail(kMax - 1).empty());
  SUBCASE("one more") {
    CHECK(scene.Fail(1) == "failures");
  }
  SUBCASE("one more, of another workload") {
    scene.request.workload = 1;
    CHECK(scene.invariant.OnAnswered(scene.request, false, false).kind == "failures");
  }
  SUBCASE("a success of another workload excuses nothing") {
    scene.request.workload = 1;
    CHECK(scene.invariant.OnAnswered(scene.request, true, false).kind.empty());
    CHECK(scene.Fail(1) == "failures");
  }
  SUBCASE("a success") {
    CHECK(scene.invariant.OnAnswered(scene.request, true, false).kind.empty());
    CHECK(scene.Fail(kMax - 1).empty());
  }
  SUBCASE("those without a quorum, or without space, do not count and excuse no others") {
    scene.Store(RequestScene::kTwo).ails = "down";
    CHECK(scene.Fail(kMax).empty());
    scene.Store(RequestScene::kTwo).ails = "";
    CHECK(scene.Fail(kMax, true).empty());
    CHECK(scene.Fail(1) == "failures");
  }
}

TEST_CASE("TroubleLog: a store that is gone is a trouble only while a region counts on it") {
  RequestScene scene;
  const auto calm = [&] { return scene.log.LongestCalm(scene.sight.now - seconds(5), scene.sight.now); };
  CHECK(calm() == seconds(5));
  scene.Store(RequestScene::kFour) = {.id = RequestScene::kFour, .ails = "down", .awake = false};
  scene.Wait(seconds(20));
  CHECK(calm() <= Duration(0));
  scene.others.clear();
  scene.Wait(seconds(7));
  CHECK(calm() == seconds(3));
}

TEST_CASE("Liveness: runs of everything fail if no operation counts as a success") {
  const Result<Scenario> scenario = LoadScenario("everything", "workloads/scenarios");
  REQUIRE(scenario.ok());
  int noticed = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    noticed +=
        RunSimulation(*scenario, {.choices = {.seed = seed}, .deny_successes = true}).outcome == "unavailable" ? 1 : 0;
  }
  MESSAGE(noticed, " of 12 seeds fail");
  CHECK(noticed >= 11);
}

}  // namespace
}  // namespace orrery::faults
