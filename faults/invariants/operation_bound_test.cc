#include "faults/invariants/operation_bound.h"

#include <doctest/doctest.h>

#include "faults/cluster/steady_writer.h"
#include "faults/inject/frozen_faults.h"
#include "faults/invariants/trouble_log.h"
#include "faults/scenario/knobs.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/values.h"

namespace orrery::faults {
namespace {

/// Three stores and a client, founded.
struct WatchedCluster {
  explicit WatchedCluster(uint64_t seed, const StoreOptions& store_options = DrawStoreOptions(Random(1), false),
                          uint32_t spares = 0)
      : world({.choices = {.seed = seed}}),
        options(store_options),
        cluster(world, ClusterShape{.stores = 3, .spares = spares, .clients = 1, .options = options}) {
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
      cluster.AfterEvent();
      return !verdict().law.empty();
    };
    world.RunUntil(broken, span);
  }
  const LawReport& verdict() const { return cluster.oracle().verdict(); }

  sim::World world;
  StoreOptions options;
  SimCluster cluster;
  OperationBound& bound = cluster.invariants().Get<OperationBound>();
};

TEST_CASE("OperationBound: a writer is served by two stores of three, and one store is reported only if it is judged") {
  WatchedCluster run(21);
  const StoreId leader = run.cluster.oracle().leader();
  SteadyWriter writer(run.cluster, {.pause = milliseconds(20), .value_bytes = 100});
  writer.Start();
  run.bound.Judge(OperationBound::Scope::kAll, "it is a test");
  run.TakeAway(leader);
  run.Run(seconds(20));
  CHECK(run.verdict().words == "");
  CHECK((writer.written() > 100 && run.bound.AreAllServed()));

  run.bound.Judge(OperationBound::Scope::kNobody, "");
  run.TakeAway(StoreId(leader == StoreId(1) ? 2 : 1));
  run.Run(seconds(20));
  run.bound.Judge(OperationBound::Scope::kAll, "it is a test");
  run.Run(seconds(14));
  CHECK(run.verdict().words == "");
  run.Run(seconds(2));
  CHECK((run.verdict().law == "unavailable" && run.verdict().kind == "failures"));
}

TEST_CASE("OperationBound: an operation that is under way has the bound from the start of the phase that judges it") {
  WatchedCluster run(21);
  OperationBound::Client& client =
      run.bound.Add({.name = "backup0/client0", .process = SimCluster::ClientNode(0), .needs_every_store = true});
  run.bound.OnBegin(client, {});
  run.bound.Judge(OperationBound::Scope::kQuorum, "store 3 is down");
  run.Run(seconds(20));
  CHECK(run.bound.AreAllServed());
  run.bound.Judge(OperationBound::Scope::kAll, "all faults are healed");
  run.Run(seconds(14));
  CHECK((run.verdict().words.empty() && !run.bound.AreAllServed()));
  run.Run(seconds(2));
  CHECK(run.verdict().kind == "timeout");
  CHECK(run.verdict().words.starts_with("backup0/client0 began get key 0 #1 at "));
}

TEST_CASE("Frozen faults: the core needs a quorum, and a damaged store is no part of it") {
  WatchedCluster run(21);
  run.Run(seconds(1));
  const auto can_serve_without = [&](const std::set<StoreId>& outsiders) {
    return CanServe(run.cluster, CoreWithout(run.cluster, outsiders));
  };
  CHECK(can_serve_without({StoreId(1)}));
  CHECK_FALSE(can_serve_without({StoreId(1), StoreId(2)}));
  run.cluster.MarkDamaged(StoreId(2));
  CHECK(can_serve_without({StoreId(2)}));
  CHECK_FALSE(can_serve_without({StoreId(1)}));
}

TEST_CASE("TroubleLog: a filter is a fault of a link only once it has dropped a message there") {
  WatchedCluster run(21);
  const TroubleLog& troubles = run.cluster.invariants().Get<TroubleLog>();
  bool drops = false;
  run.world.Filter({NodeIdOf(run.cluster.oracle().leader())}, {}, [&drops](Channel, Bytes&) { return !drops; });
  run.Run(seconds(10));
  CHECK(troubles.LongestCalm(seconds(1)) == seconds(1));
  drops = true;
  run.Run(seconds(2));
  CHECK(troubles.LongestCalm(seconds(1)) <= Duration(0));
  run.world.HealNetwork();
}

TEST_CASE("TroubleLog: a store that no region needs is no trouble while paused, but drops input when it resumes") {
  WatchedCluster run(21, DrawStoreOptions(Random(1), false), 1);
  const TroubleLog& troubles = run.cluster.invariants().Get<TroubleLog>();
  const NodeId spare = NodeIdOf(run.cluster.stores().back());
  run.world.Pause(spare);
  run.Run(seconds(10));
  CHECK(troubles.LongestCalm(seconds(1)) == seconds(1));
  run.world.Resume(spare);
  run.Run(milliseconds(200));
  CHECK(troubles.LongestCalm(milliseconds(1)) == Duration(0));
  run.Run(seconds(2));
  CHECK(troubles.LongestCalm(seconds(1)) == seconds(1));
}

TEST_CASE("TroubleLog: a store that was paused before the cluster is initialised drops input when it resumes") {
  sim::World world({.choices = {.seed = 21, .buggify_sites = {{"sim.clock.fresh_jump", true}}}});
  SimCluster cluster(world, ClusterShape{.stores = 3, .options = DrawStoreOptions(Random(1), false)});
  TroubleLog& troubles = cluster.invariants().Get<TroubleLog>();
  const NodeId node(1);
  world.RunFor(seconds(1));
  world.RunInNode(node, [&](Runtime& runtime) {
    while (world.PausedWithinTurns(node) < seconds(2)) runtime.clock.FreshNow();
  });
  troubles.AfterEvent();
  world.EndFreshJumps();
  world.RunFor(world.StalledUntil(node) - world.Now() + milliseconds(200));
  CHECK(troubles.LongestCalm(milliseconds(1)) == Duration(0));
  world.RunFor(seconds(2));
  CHECK(troubles.LongestCalm(seconds(1)) == seconds(1));
  for (const NodeId each : world.nodes()) world.Crash(each, sim::CrashKind::kProcessKill);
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
  SteadyWriter writer(run.cluster, {.pause = milliseconds(5), .value_bytes = 3000});
  writer.Start();
  run.bound.Judge(OperationBound::Scope::kAll, "a quorum is healthy");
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
  CHECK(run.verdict().words == "");
}

}  // namespace
}  // namespace orrery::faults
