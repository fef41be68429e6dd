#include <doctest/doctest.h>

#include "faults/inject/message_filters.h"
#include "tests/cluster/cluster_fixture.h"

using namespace orrery;

// Regions in which nothing happens, and what has to wake them (raft/region/sleep.h).

namespace {

constexpr StoreId k1(1), k2(2), k3(3);
constexpr uint32_t kElectionTicks = 10;
constexpr Duration kTick = milliseconds(100);

void SleepSoon(StoreOptions& options) {
  options.region.tick = kTick;
  options.region.raft.election_ticks = kElectionTicks;
  options.region.sleep_after_ticks = 5;
}

/// Runs until the region's leader has fallen asleep once more.
bool FallsAsleep(Cluster& cluster, Duration limit = seconds(5)) {
  const uint64_t before = cluster.ProbeCount("region.sleep.leader");
  const auto sleeps = [&] { return cluster.ProbeCount("region.sleep.leader") > before; };
  return cluster.world().RunUntil(sleeps, limit) == sim::RunOutcome::kConditionMet;
}

StoreId AnotherThan(StoreId store) {
  return store == k1 ? k2 : k1;
}

}  // namespace

TEST_CASE("Sleep: a region in which nothing happens sleeps until somebody asks for it") {
  Cluster cluster({.tune = SleepSoon});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  REQUIRE(FallsAsleep(cluster));
  const PeerId leader = cluster.watch().leader();
  cluster.world().RunFor(seconds(60));
  CHECK(cluster.ProbeCount("region.sleep.leader") == 1);  // Nothing woke it.
  CHECK(cluster.Get("a") == "1");
  CHECK(cluster.ProbeCount("region.sleep.woken_by_request") == 1);
  CHECK(cluster.Put("a", "2").ok());
  CHECK(cluster.Get("a") == "2");
  CHECK(FallsAsleep(cluster));
  CHECK(cluster.watch().leader() == leader);
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Sleep: its own consistency checks do not keep a region awake") {
  Cluster cluster({.tune = [](auto& options) {
    SleepSoon(options);
    options.region.sleep_after_ticks = 30;
    options.region.consistency_check_ticks = 21;
  }});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  CHECK(FallsAsleep(cluster));
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Sleep: cuts of the log do not cause further cuts, however often it is checked") {
  for (const uint64_t stores : {1, 3}) {
    CAPTURE(stores);
    Cluster cluster({.stores = stores, .founders = stores, .tune = [](auto& options) {
                       SleepSoon(options);
                       options.region.log_gc_ticks = 1;
                       options.region.log_entries_min = 0;
                     }});
    REQUIRE(cluster.Initialise().ok());
    cluster.PutMany(0, 10);
    CHECK(FallsAsleep(cluster));
  }
}

TEST_CASE("Sleep: a lost connection does not make a sleeping leader take its members for lagging") {
  Cluster cluster({.tune = SleepSoon});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  REQUIRE(FallsAsleep(cluster));
  const StoreId leader = cluster.AwaitLeader();
  cluster.world().ResetConnection(NodeIdOf(leader), NodeIdOf(AnotherThan(leader)));
  cluster.world().RunFor(seconds(5));  // Peer::AfterStep asserts it.
  CHECK(cluster.ProbeCount("region.sleep.leader") == 1);
  CHECK(cluster.Put("a", "2").ok());
  CHECK(cluster.AwaitEqual({k1, k2, k3}));
}

TEST_CASE("Sleep: a leader that dies asleep is missed as soon as one that is awake") {
  for (const uint64_t seed : {1, 2, 3}) {
    Cluster cluster({.seed = seed, .tune = SleepSoon});
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(cluster.Put("a", "1").ok());
    REQUIRE(FallsAsleep(cluster));
    const PeerId asleep = cluster.watch().leader();
    cluster.Crash(cluster.AwaitLeader());
    // Nobody asks for the region: the stores themselves notice.
    const auto elected = [&] { return cluster.watch().leader() != asleep; };
    CHECK(cluster.world().RunUntil(elected, 4 * kElectionTicks * kTick) == sim::RunOutcome::kConditionMet);
    CHECK(cluster.Get("a") == "1");
    CHECK(cluster.watch().violations().empty());
  }
}

TEST_CASE("Sleep: a leader that was started anew has forgotten that it leads") {
  Cluster cluster({.tune = SleepSoon});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  REQUIRE(FallsAsleep(cluster));
  const StoreId leader = cluster.AwaitLeader();
  cluster.Crash(leader, sim::CrashKind::kProcessKill);
  cluster.Boot(leader);
  const uint64_t before = cluster.ProbeCount("region.sleep.woken_by_restart");
  const auto noticed = [&] { return cluster.ProbeCount("region.sleep.woken_by_restart") >= before + 2; };
  CHECK(cluster.world().RunUntil(noticed, seconds(1)) == sim::RunOutcome::kConditionMet);
  CHECK(FallsAsleep(cluster));  // Somebody leads again, and all follow.
  CHECK(cluster.Get("a") == "1");
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Sleep: a region sleeps while a follower is away, and tells it what it lacks when it comes back") {
  Cluster cluster({.tune = SleepSoon});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  REQUIRE(FallsAsleep(cluster));
  const StoreId follower = AnotherThan(cluster.AwaitLeader());
  cluster.Crash(follower);
  cluster.PutMany(0, 20);
  REQUIRE(FallsAsleep(cluster));
  CHECK_FALSE(FallsAsleep(cluster, seconds(150)));  // Nothing woke it, though its store reviews whom it watches.
  CHECK(cluster.ProbeCount("region.sleep.without_member") == 1);
  cluster.Boot(follower);
  CHECK(FallsAsleep(cluster));
  CHECK(cluster.ProbeCount("region.sleep.woken_by_return") == 1);
  CHECK(cluster.ProbeCount("region.sleep.without_member") == 1);
  CHECK(cluster.AwaitEqual({k1, k2, k3}));
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Sleep: a leader that loses its majority in its sleep steps down") {
  Cluster cluster({.tune = SleepSoon});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  const StoreId leader = cluster.AwaitLeader();
  const StoreId first = AnotherThan(leader);
  cluster.Crash(first);
  REQUIRE(FallsAsleep(cluster));
  cluster.Crash(leader != k3 && first != k3 ? k3 : k2);
  CHECK_FALSE(FallsAsleep(cluster, seconds(10)));
  CHECK(cluster.StatusOf(leader)->role != PeerRole::kLeader);
}

TEST_CASE("Sleep: a sleeping leader that is cut off is replaced, and reads nothing by an old lease") {
  Cluster cluster({.tune = SleepSoon});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  REQUIRE(FallsAsleep(cluster));
  const StoreId leader = cluster.AwaitLeader();
  sim::NodeSet others;
  for (const StoreId store : {k1, k2, k3}) {
    if (store != leader) others.push_back(NodeIdOf(store));
  }
  const sim::RuleId cut = cluster.world().Partition({NodeIdOf(leader)}, others);
  CHECK(cluster.Put("a", "2").ok());
  CHECK(cluster.Get("a") == "2");
  cluster.world().Heal(cut);
  CHECK(cluster.AwaitEqual({k1, k2, k3}));
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Sleep: a follower that only its former leader reaches is woken by that one") {
  Cluster cluster({.tune = SleepSoon});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  const StoreId former = cluster.AwaitLeader();
  const StoreId next = AnotherThan(former);
  const StoreId apart = former != k3 && next != k3 ? k3 : k2;
  REQUIRE(FallsAsleep(cluster));
  // Not a partition, which the stores would bypass.
  cluster.world().Filter({NodeIdOf(next)}, {NodeIdOf(apart)}, faults::DropRegion(kFirstRegion));
  REQUIRE(cluster.Run([&](KvClient&, AdminClient& admin) {
    CHECK(admin.TransferLeader(next, Deadline::After(cluster.Now(), seconds(5))).ok());
  }));
  CHECK(cluster.ProbeCount("region.sleep.woken_by_leader") == 0);
  cluster.world().RunFor(seconds(65));
  CHECK(cluster.ProbeCount("region.sleep.woken_by_leader") == 1);
  CHECK(cluster.watch().violations().empty());
}
