#include "faults/invariants/liveness_watch.h"

#include <doctest/doctest.h>

#include "faults/cluster/steady_writer.h"
#include "faults/scenario/knobs.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/values.h"

namespace orrery::faults {
namespace {

/// Three stores and a client, founded, with a watch that looks after every event.
struct WatchedCluster {
  explicit WatchedCluster(uint64_t seed, const StoreOptions& store_options = DrawStoreOptions(Random(1), false))
      : world({.choices = {.seed = seed}}),
        options(store_options),
        cluster(world, ClusterShape{.stores = 3, .clients = 1, .options = options}),
        watch(cluster, options.region) {
    cluster.Initialise();
    const auto ready = [&] { return cluster.initialised() && cluster.oracle().leader().valid(); };
    REQUIRE(world.RunUntil(ready, seconds(60)) == sim::RunOutcome::kConditionMet);
  }
  ~WatchedCluster() {
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }
  WatchedCluster(const WatchedCluster&) = delete;
  WatchedCluster& operator=(const WatchedCluster&) = delete;

  void TakeAway(StoreId store) {
    world.Crash(NodeIdOf(store), sim::CrashKind::kProcessKill);
    cluster.HoldDown(store, true);
  }
  void Run(Duration span) {
    const auto broken = [&] {
      watch.Look();
      return watch.verdict().verdict != LawReport::Verdict::kHolds;
    };
    world.RunUntil(broken, span);
  }

  sim::World world;
  StoreOptions options;
  SimCluster cluster;
  LivenessWatch watch;
};

TEST_CASE("LivenessWatch: who writes to two stores of three is served, and whoever is not must not be") {
  WatchedCluster run(21);
  const StoreId leader = run.cluster.oracle().leader();
  const StoreId follower(leader == StoreId(1) ? 2 : 1);
  run.Run(seconds(2));
  SUBCASE("the leader is away") {
    SteadyWriter writer(run.cluster, run.watch, {.pause = milliseconds(20), .value_bytes = 100});
    writer.Start();
    run.TakeAway(leader);
    run.Run(seconds(40));
    CHECK(run.watch.verdict().words == "");
    CHECK(writer.written() > 100);
    writer.Stop();
    run.Run(seconds(1));
    CHECK(writer.idle());
  }
  SUBCASE("a client waits in vain while one store is away") {
    run.TakeAway(follower);
    run.watch.OnAsked({SimCluster::ClientNode(0), 3});
    run.Run(seconds(40));
    CHECK(run.watch.verdict().law == "unavailable");
    CHECK(run.watch.verdict().kind == "clients");
  }
  SUBCASE("a client cannot leave the store that it is connected to") {
    const AvailabilityLaw::Client client{SimCluster::ClientNode(0), 3};
    run.world.PauseFor(NodeIdOf(follower), seconds(20));
    run.watch.Pin(client, [follower] { return std::vector{follower}; });
    run.watch.OnAsked(client);
    run.Run(seconds(20));
    CHECK(run.watch.verdict().words == "");
    run.Run(seconds(20));
    CHECK(run.watch.verdict().law == "unavailable");
  }
  SUBCASE("a client waits in vain while two are away") {
    run.TakeAway(follower);
    run.TakeAway(leader);
    run.watch.OnAsked({SimCluster::ClientNode(0), 3});
    run.Run(seconds(40));
    CHECK(run.watch.verdict().words == "");
  }
}

TEST_CASE("LivenessWatch: a filter is a fault of a link only once it has dropped a message there") {
  WatchedCluster run(21);
  const NodeId leader = NodeIdOf(run.cluster.oracle().leader());
  const NodeId follower(leader == NodeId(1) ? 2 : 1);
  bool drops = false;
  run.world.Filter({leader}, {}, [&drops](Channel, Bytes&) { return !drops; });
  run.Run(seconds(2));
  CHECK_FALSE(run.watch.troubles().Between(leader, follower).ill);
  drops = true;
  run.Run(seconds(2));
  CHECK(run.watch.troubles().Between(leader, follower).ill);
  CHECK_FALSE(run.watch.troubles().Between(leader, SimCluster::ClientNode(0)).ill);
  run.world.HealNetwork();
}

TEST_CASE("Snapshot: under steady writes a store that needs one comes to follow, though sending it outlasts the log") {
  StoreOptions options = DrawStoreOptions(Random(1), false);
  options.region.log_bytes_max = 20'000;  // What the writer below writes within 30 ms.
  options.region.log_entries_min = 0;
  options.region.log_gc_ticks = 1;
  options.region.snapshot_chunk_bytes = 100;  // A row each.
  options.region.snapshot_window_chunks = 1;
  WatchedCluster run(22, options);
  bool filled = false;
  run.cluster.RunOnOperator({"rows", 0}, [&](ClientHost& host) {
    std::vector<KeyValue> rows;
    for (uint64_t i = 0; i < 1000; ++i) rows.push_back({.key = NumberedKey("row", i), .value = MakeValue(i, 100)});
    CHECK(host.kv().PutTogether(rows, Deadline::After(host.runtime().clock.Now(), seconds(10))).ok());
    filled = true;
  });
  REQUIRE(run.world.RunUntil([&] { return filled; }, seconds(10)) == sim::RunOutcome::kConditionMet);
  const StoreId away(run.cluster.oracle().leader() == StoreId(1) ? 2 : 1);
  SteadyWriter writer(run.cluster, run.watch, {.pause = milliseconds(5), .value_bytes = 3000});
  writer.Start();
  run.TakeAway(away);
  run.Run(seconds(5));
  run.cluster.HoldDown(away, false);
  run.cluster.EnsureUp(away);
  const uint64_t before = run.cluster.oracle().SeenOf(Moment::kSend).count;
  run.Run(seconds(30));
  const uint64_t sent = run.cluster.oracle().SeenOf(Moment::kSend).count - before;
  CHECK(sent >= 1);
  CHECK(sent <= 5);  // So short a log may lose even a follower that only pauses for a moment.
  const LogIndex committed = run.cluster.Committed(kFirstRegion).Previous();
  run.Run(options.region.tick);  // Followers apply once a tick.
  CHECK(run.cluster.AllApplied({{kFirstRegion, committed}}));
  CHECK(run.watch.verdict().words == "");
}

}  // namespace
}  // namespace orrery::faults
