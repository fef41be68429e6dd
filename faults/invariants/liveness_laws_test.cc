#include <doctest/doctest.h>

#include <set>
#include <vector>

#include "faults/cluster/needed_voters.h"
#include "faults/invariants/availability_law.h"
#include "faults/invariants/catch_up_law.h"
#include "faults/invariants/cluster_clock_invariant.h"
#include "faults/invariants/sight_scene.h"

namespace orrery::faults {
namespace {

constexpr StoreId kOne = SightScene::kOne;
constexpr StoreId kTwo = SightScene::kTwo;
constexpr StoreId kThree = SightScene::kThree;
constexpr NodeId kClientNode = SightScene::kClientNode;
constexpr AvailabilityLaw::Client kClient{kClientNode, 7};
constexpr Duration kPatience = seconds(5);

using Scene = SightScene;

struct ServiceScene : Scene {
  AvailabilityLaw law{kPatience};
  TroubleLog log{seconds(3)};
  RegionSights others;
  std::set<RegionId> asked = {kFirstRegion};
  std::string Wait(Duration span) {
    return Pass(span, [this] {
      const RegionSights sights = With(others);
      log.Look(sights, {{kClientNode, ""}});
      law.OnRegions(kClient, asked);
      return law.Look(log, sights);
    });
  }
};

TEST_CASE("AvailabilityLaw: a client that a healthy cluster leaves alone is noticed, one that succeeds is not") {
  ServiceScene scene;
  CHECK(scene.Wait(seconds(20)).empty());
  scene.law.OnAsked(kClient, scene.sight.now);
  CHECK(scene.Wait(seconds(4)).empty());
  SUBCASE("no success") {
    const std::string words = scene.Wait(seconds(2));
    CHECK(words.starts_with("client 7 has had no success for 5.1 s, though stores 1, 2 form a quorum"));
  }
  SUBCASE("failures are no success, and pauses between operations no excuse") {
    scene.law.OnAnswered(kClient, false, scene.sight.now);
    CHECK(scene.Wait(milliseconds(500)).empty());
    scene.law.OnAsked(kClient, scene.sight.now);
    CHECK_FALSE(scene.Wait(seconds(1)).empty());
  }
  SUBCASE("success") {
    scene.law.OnAnswered(kClient, true, scene.sight.now);
    CHECK(scene.Wait(seconds(20)).empty());
    scene.law.OnAsked(kClient, scene.sight.now);
    CHECK(scene.Wait(seconds(4)).empty());
  }
  SUBCASE("a refusal is no failure, and no success either") {
    scene.law.OnAnswered(kClient, false, scene.sight.now);
    for (int i = 0; i < 10; ++i) {
      scene.law.OnAsked(kClient, scene.sight.now);
      CHECK(scene.Wait(milliseconds(500)).empty());
      scene.law.OnDeclined(kClient, scene.sight.now);
      CHECK(scene.Wait(seconds(1)).empty());
    }
    scene.law.OnAsked(kClient, scene.sight.now);
    CHECK_FALSE(scene.Wait(seconds(2)).empty());
  }
  SUBCASE("it waits for somebody else's transaction") {
    scene.law.OnWaits(kClient, scene.sight.now);
    CHECK(scene.Wait(seconds(4)).empty());
    CHECK_FALSE(scene.Wait(seconds(2)).empty());
  }
  SUBCASE("it has left") {
    scene.law.OnLeft(kClient);
    CHECK(scene.Wait(seconds(20)).empty());
  }
}

TEST_CASE("AvailabilityLaw: one of three may be away, and two excuse everything") {
  ServiceScene scene;
  scene.Store(kThree).ails = "down";
  scene.Store(kThree).awake = false;
  scene.law.OnAsked(kClient, scene.sight.now);
  SUBCASE("one") {
    CHECK(scene.Wait(seconds(6)).find("stores 1, 2 form a quorum") != std::string::npos);
  }
  SUBCASE("two") {
    scene.Store(kTwo).ails = "its disk was slow";
    CHECK(scene.Wait(seconds(20)).empty());
    scene.Store(kTwo).ails = "";
    CHECK(scene.Wait(seconds(4)).empty());
    CHECK(scene.Wait(seconds(2)).ends_with("store 2: its disk was slow"));
  }
  SUBCASE("one, and the others do not hear each other") {
    scene.Cut(NodeIdOf(kOne), NodeIdOf(kTwo));
    CHECK(scene.Wait(seconds(20)).empty());
  }
  SUBCASE("one, and the client hears only one of the others") {
    scene.Cut(kClientNode, NodeIdOf(kTwo));
    CHECK(scene.Wait(seconds(20)).empty());
  }
  SUBCASE("one, and another restarts between two looks") {
    CHECK(scene.Wait(seconds(4)).empty());
    ++scene.Store(kTwo).life;
    CHECK(scene.Wait(seconds(4)).empty());
    CHECK(scene.Wait(seconds(2)).ends_with("store 2: restarted"));
  }
}

TEST_CASE("AvailabilityLaw: a leader that hears nobody must make room, one that hears a quorum need not") {
  ServiceScene scene;
  CHECK(scene.Wait(seconds(1)).empty());
  scene.law.OnAsked(kClient, scene.sight.now);
  scene.Cut(kClientNode, NodeIdOf(kOne));
  SUBCASE("it hears a quorum, but not the client") {
    CHECK(scene.Wait(seconds(20)).empty());
  }
  SUBCASE("it hears nobody") {
    scene.Cut(NodeIdOf(kOne), NodeIdOf(kTwo));
    scene.Cut(NodeIdOf(kOne), NodeIdOf(kThree));
    CHECK(scene.Wait(seconds(4)).empty());
    CHECK(scene.Wait(seconds(2)).find("stores 2, 3 form a quorum") != std::string::npos);
  }
}

TEST_CASE("AvailabilityLaw: whoever falls ill while it leads has to be missed first") {
  ServiceScene scene;
  CHECK(scene.Wait(seconds(1)).empty());
  scene.law.OnAsked(kClient, scene.sight.now);
  CHECK(scene.Wait(seconds(4)).empty());
  scene.Store(kOne) = {.id = kOne, .ails = "down", .awake = false};
  CHECK(scene.Wait(seconds(4)).empty());
  CHECK(scene.Wait(seconds(2)).ends_with("store 1 became unhealthy while it led"));
}

TEST_CASE("AvailabilityLaw: a change of the voters, or a transfer, begins the time anew") {
  ServiceScene scene;
  scene.law.OnAsked(kClient, scene.sight.now);
  CHECK(scene.Wait(seconds(4)).empty());
  SUBCASE("change") {
    scene.sight.electorate.halves = {{kOne, kTwo}};
    CHECK(scene.Wait(seconds(4)).empty());
    CHECK(scene.Wait(seconds(2)).ends_with("region " + ToString(kFirstRegion) + ": voters changed"));
  }
  SUBCASE("transfer") {
    scene.sight.transferring = true;
    CHECK(scene.Wait(seconds(20)).empty());
  }
}

TEST_CASE("AvailabilityLaw: trouble in a region excuses only those who ask it") {
  ServiceScene scene;
  const RegionId other(9);
  scene.others[other].electorate = {.members = {kThree}, .halves = {{kThree}}};
  scene.Store(kThree) = {.id = kThree, .ails = "down", .awake = false};
  scene.law.OnAsked(kClient, scene.sight.now);
  SUBCASE("it does not") {
    CHECK_FALSE(scene.Wait(seconds(6)).empty());
  }
  SUBCASE("it does") {
    scene.asked.insert(other);
    CHECK(scene.Wait(seconds(20)).empty());
  }
}

struct FollowScene : Scene {
  CatchUpLaw law{kPatience, seconds(10)};
  std::string Wait(Duration span) {
    return Pass(span, [this] { return law.Look(sight); });
  }
  void Commit(uint64_t index) {
    sight.committed = LogIndex(index);
    Store(kOne).applied = LogIndex(index);
    Store(kTwo).applied = LogIndex(index);
  }
};

TEST_CASE("CatchUpLaw: a member that stands still though its leader hears it is noticed") {
  FollowScene scene;
  CHECK(scene.Wait(seconds(10)).empty());
  scene.Commit(100);
  CHECK(scene.Wait(milliseconds(900)).empty());
  CHECK(scene.Wait(seconds(3)).empty());
  SUBCASE("it stands still, while others are away or not") {
    scene.Store(kTwo) = {.id = kTwo, .ails = "down", .awake = false};
    CHECK(scene.Wait(seconds(3)).starts_with("store 3 has applied 0 of 100 and has made no progress for 5.1 s"));
  }
  SUBCASE("a cut link is no excuse while another member can relay") {
    scene.Cut(NodeIdOf(kOne), NodeIdOf(kThree));
    CHECK(scene.Wait(seconds(3)).starts_with("store 3 has applied 0 of 100"));
  }
  SUBCASE("a snapshot that may have been given up gives it more time") {
    scene.sight.may_await_snapshot = true;
    CHECK(scene.Wait(seconds(10)).empty());
    CHECK_FALSE(scene.Wait(seconds(3)).empty());
  }
  SUBCASE("it gets on") {
    for (uint64_t applied = 1; applied <= 100; applied += 9) {
      scene.Store(kThree).applied = LogIndex(applied);
      CHECK(scene.Wait(seconds(4)).empty());
    }
  }
  SUBCASE("a store that is down was sent a snapshot long ago") {
    scene.sight.stores.push_back({.id = StoreId(4), .ails = "down", .awake = false, .chunks = 7});
    CHECK_FALSE(scene.Wait(seconds(6)).empty());
  }
  SUBCASE("snapshots of other regions excuse it only if they occupy it or its leader") {
    for (const StoreId occupied : {kOne, kThree, kOne}) {
      ++scene.sight.other_installs[occupied];
      CHECK(scene.Wait(seconds(4)).empty());
    }
    ++scene.sight.other_installs[kTwo];
    CHECK_FALSE(scene.Wait(seconds(2)).empty());
  }
  SUBCASE("it is sent a snapshot") {
    for (uint64_t chunk = 1; chunk < 10; ++chunk) {
      scene.Store(kThree).chunks = chunk;
      CHECK(scene.Wait(seconds(4)).empty());
    }
    SUBCASE("which stops") {
      CHECK_FALSE(scene.Wait(seconds(2)).empty());
    }
    SUBCASE("which begins anew again and again") {
      scene.Store(kThree).chunks = 1;
      CHECK_FALSE(scene.Wait(seconds(2)).empty());
    }
  }
}

TEST_CASE("CatchUpLaw: who is ill, cut off, no member or without a leader is excused") {
  FollowScene scene;
  CHECK(scene.Wait(seconds(1)).empty());
  scene.Commit(100);
  SUBCASE("ill") {
    scene.Store(kThree).ails = "its disk was slow";
  }
  SUBCASE("cut off") {
    scene.Cut(NodeIdOf(kOne), NodeIdOf(kThree));
    scene.Cut(NodeIdOf(kTwo), NodeIdOf(kThree));
  }
  SUBCASE("no member") {
    scene.sight.electorate.members.erase(kThree);
  }
  SUBCASE("no leader") {
    scene.Store(kOne).leads = false;
  }
  SUBCASE("a leader without a quorum") {
    scene.sight.electorate.halves.push_back({kTwo, StoreId(4), StoreId(5)});
  }
  CHECK(scene.Wait(seconds(20)).empty());
}

TEST_CASE("Initialisation: only the pauses of one of two voters add to the deadline, each by its length") {
  const auto paused = [](StoreId store) { return store == kThree ? seconds(40) : seconds(store.value()); };
  const auto added = [&](const std::vector<Electorate>& groups) { return PausesOfNeededVoters(groups, paused); };
  const Electorate two{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo}}};
  const Electorate three{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo, kThree}}};
  CHECK(added({two, two, three}) == seconds(3));
  CHECK(added({three}) == Duration(0));
}

TEST_CASE("ClusterClockInvariant: the time may run ahead only by the drift that was injected") {
  ClusterClockInvariant invariant(3, WallTime{Duration(seconds(1000)).count()});
  const auto look = [&](uint64_t time_s, Duration now) { return invariant.Look(std::vector{time_s * 1000}, now); };
  CHECK(look(1000, Duration(0)).empty());
  CHECK_FALSE(look(1110, seconds(100)).empty());
  FaultEntry drift;
  drift.kind = FaultKind::kClockDrift;
  drift.amount = 50'000'000;
  invariant.OnFault(drift);
  CHECK(look(1110, seconds(100)).empty());
}

TEST_CASE("ClusterClockInvariant: the time is compared with the true time, whatever the stores knew at first") {
  const auto holds = [](uint64_t first_s, uint64_t later_s) {
    ClusterClockInvariant invariant(3, WallTime{Duration(seconds(1000)).count()});
    return invariant.Look(std::vector{first_s * 1000}, seconds(20)).empty() &&
           invariant.Look(std::vector{later_s * 1000}, seconds(100)).empty();
  };
  CHECK(holds(1002, 1100));        // It catches up.
  CHECK_FALSE(holds(1002, 1107));  // It overshoots.
  CHECK_FALSE(holds(1030, 1110));  // It is ahead from the beginning.
}

TEST_CASE("Electorate: a joint one needs a majority of both halves") {
  const Electorate joint{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo, kThree}, {kThree}}};
  CHECK_FALSE(joint.IsQuorum({kOne, kTwo}));
  CHECK(joint.IsQuorum({kOne, kThree}));
  CHECK_FALSE(Electorate().IsQuorum({kOne}));
}

}  // namespace
}  // namespace orrery::faults
