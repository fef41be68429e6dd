// Each invariant of the recovery drill fails when the disks or the data are tampered with behind its back.

#include "faults/recovery/recovery_drill.h"

#include <doctest/doctest.h>

#include <memory>
#include <set>
#include <utility>

#include "faults/scenario/knobs.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "sim/disk/sim_disk.h"
#include "sim/event_log.h"

namespace orrery::faults {
namespace {

/// Three stores whose drill has been writing for a second. One of them will survive.
class DrillScene final : private sim::EventSink {
 public:
  explicit DrillScene(const sim::ChoiceOptions& choices = {.seed = 1},
                      RecoveryDrill::Loss loss = RecoveryDrill::Loss::kMajority)
      : world({.choices = choices, .events = this}), drill(cluster, executor, shape, Random(choices.seed)) {
    cluster.Initialise();
    REQUIRE(world.RunUntil([this] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
    drill.StartClients(loss);
    world.RunFor(seconds(1));
  }
  ~DrillScene() override {
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }

  /// Runs `sabotage` once, inside the first event at which `condition` holds.
  void When(std::function<bool()> condition, std::function<void()> sabotage) {
    condition_ = std::move(condition);
    sabotage_ = std::move(sabotage);
  }
  std::string Outcome() { return drill.Run(seconds(30)).value_or(Failure{.outcome = "ok"}).outcome; }

  void ForEachDisk(const std::function<void(StoreId, sim::SimDisk&)>& visit) {
    for (const StoreId store : cluster.stores()) visit(store, world.DiskOf(NodeIdOf(store)));
  }
  void KillStores() {
    for (const StoreId store : cluster.stores()) world.Crash(NodeIdOf(store), sim::CrashKind::kProcessKill);
  }
  bool IsUp(StoreId store) const { return world.IsUp(NodeIdOf(store)); }
  /// The new cluster gets its client as soon as there is a plan.
  bool HasPlan() const { return std::ranges::count(world.nodes(), NewClient()) > 0; }
  static NodeId NewClient() { return SimCluster::ClientNode(0); }

 private:
  void Append(const sim::EventRecord&, const sim::Actor&) override {
    if (sabotage_ && condition_()) std::exchange(sabotage_, nullptr)();
  }

  std::function<bool()> condition_;
  std::function<void()> sabotage_;

 public:
  const ClusterShape shape{.placement = true, .options = DrawStoreOptions(Random(1), false)};
  sim::World world;
  SimCluster cluster{world, shape};
  FaultExecutor executor{cluster, nullptr};
  RecoveryDrill drill;
};

TEST_CASE("Recovery drill: it passes without sabotage") {
  DrillScene scene;
  CHECK(scene.Outcome() == "ok");
  CHECK(scene.world.SightingOf("faults.recovery.finished").count == 1);
}

TEST_CASE("Recovery drill: a survivor cannot be inspected") {
  DrillScene scene;
  scene.KillStores();
  scene.ForEachDisk([](StoreId, sim::SimDisk& disk) {
    disk.Boot();
    REQUIRE(disk.Remove("engine/CURRENT").ok());
    disk.KillProcess();
  });
  CHECK(scene.Outcome() == "recovery-refused");
}

TEST_CASE("Recovery drill: no disk remembers an id that was in use") {
  DrillScene scene;
  std::map<StoreId, std::unique_ptr<sim::SimDisk>> backups;
  scene.ForEachDisk([&](StoreId store, sim::SimDisk& disk) { backups[store] = disk.CrashClone(Random(1)); });
  std::optional<Status> split;
  scene.cluster.RunOnOperator("split", [&](ClientHost& host) {
    const Bytes key = RowKey(KeyMode::kRaw, Keyspace(), "elsewhere");
    split = host.admin().Split(key, RegionId(uint64_t{1} << 50), host.DeadlineIn(seconds(10)));
  });
  scene.world.RunUntil([&] { return split.has_value(); }, seconds(20));
  REQUIRE((split && split->ok()));
  scene.KillStores();
  scene.ForEachDisk([&](StoreId store, sim::SimDisk& disk) { disk.PutBack(*backups.at(store)); });
  CHECK(scene.Outcome() == "recovery-reissued");
}

TEST_CASE("Recovery drill: a half-applied directory is refused for another reason") {
  std::string outcome = "ok";
  // Only some seeds crash while they apply the plan.
  for (uint64_t seed = 1; seed <= 20 && outcome == "ok"; ++seed) {
    DrillScene scene({.seed = seed});
    const auto fail_reads = [](StoreId, sim::SimDisk& disk) {
      disk.SetFaultEverywhere(sim::DiskFault::kReadError, {.probability = 1});
    };
    scene.When([&] { return scene.world.SightingOf("faults.recovery.apply_crashed").count > 0; },
               [&] { scene.ForEachDisk(fail_reads); });
    outcome = scene.Outcome();
  }
  CHECK(outcome == "recovery-unfinished-start");
}

TEST_CASE("Recovery drill: a lost store keeps running with the new cluster's id") {
  DrillScene scene;
  const auto survivor_applies = [&] {
    return scene.HasPlan() && std::ranges::any_of(scene.cluster.stores(), [&](StoreId id) { return scene.IsUp(id); });
  };
  // Without its disk, a lost store never learns which cluster it belongs to.
  const auto stall_lost = [&](StoreId store, sim::SimDisk& disk) { disk.SetStuck(!scene.IsUp(store)); };
  scene.When(survivor_applies, [&] { scene.ForEachDisk(stall_lost); });
  CHECK(scene.Outcome() == "recovery-old-store");
}

TEST_CASE("Recovery drill: a pause that outlasts a lost store's process is no sign that it has joined") {
  std::multiset<std::string> outcomes;
  for (const NodeId node : {NodeId(1), NodeId(2), NodeId(3)}) {
    DrillScene scene({.seed = 1, .buggify_sites = {{"sim.clock.fresh_jump", true}}});
    scene.world.RunInNode(node, [&](Runtime& runtime) {
      while (scene.world.PausedWithinTurns(node) < seconds(40)) runtime.clock.FreshNow();
    });
    scene.world.EndFreshJumps();
    outcomes.insert(scene.Outcome());
  }
  CHECK(outcomes.count("recovery-old-store") == 0);
  CHECK(outcomes.count("ok") >= 2);  // One of the three survives, and its pause may fail the recovery itself.
}

TEST_CASE("Recovery drill: the new cluster does not serve") {
  DrillScene scene;
  scene.When([&] { return scene.HasPlan() && scene.world.IsUp(DrillScene::NewClient()); },
             [&] { scene.ForEachDisk([](StoreId, sim::SimDisk& disk) { disk.SetStuck(true); }); });
  CHECK(scene.Outcome() == "recovery-no-progress");
}

/// The outcome of rebuilding if a client that the drill does not know of writes from the first hit of `probe` on.
std::string OutcomeOfRebuilding(std::string_view probe) {
  DrillScene scene({.seed = 1}, RecoveryDrill::Loss::kEverything);
  scene.world.RunFor(seconds(10));  // For a finished backup.
  const auto intrude = [](ClientHost& host) {
    for (uint64_t number = 0;; ++number) {
      host.kv().Put("ledger/46", std::to_string(number), host.DeadlineIn(milliseconds(1))).IgnoreError();
      host.runtime().scheduler.SleepFor(milliseconds(1));
    }
  };
  const auto start = [&] {
    scene.world.RunInNode(DrillScene::NewClient(), [&](Runtime&) {
      dynamic_cast<ClientHost&>(*scene.world.NodeOf(DrillScene::NewClient())).Spawn("intruder", intrude);
    });
  };
  scene.When([&] { return scene.world.SightingOf(probe).count > 0; },
             [&] { scene.world.Schedule(scene.world.Now(), "intruder", start); });
  const std::string outcome = scene.Outcome();
  CHECK(scene.world.SightingOf("faults.recovery.rebuilt").count == (outcome == "ok" ? 1 : 0));
  return outcome;
}

TEST_CASE("Recovery drill: a cluster that is rebuilt from a backup must equal it, and so must its next backup") {
  CHECK(OutcomeOfRebuilding("never") == "ok");
  CHECK(OutcomeOfRebuilding("server.backup.ingested") == "backup-restored");
  CHECK(OutcomeOfRebuilding("faults.recovery.backup_restored") == "backup-moment");
}

TEST_CASE("History drill: it passes, and reports a write that belongs to no history") {
  // The operator's steps are drawn, so not every seed puts directories back.
  bool has_all = false;
  for (uint64_t seed = 1; seed <= 8 && !has_all; ++seed) {
    DrillScene untouched({.seed = seed}, RecoveryDrill::Loss::kHistories);
    CHECK(untouched.Outcome() == "ok");
    const auto is_hit = [&](const char* probe) { return untouched.world.SightingOf(probe).count > 0; };
    CHECK(is_hit("faults.history.finished"));
    has_all = is_hit("faults.history.put_back") && is_hit("faults.history.several_stored");
  }
  CHECK(has_all);

  DrillScene scene({.seed = 1}, RecoveryDrill::Loss::kHistories);
  scene.cluster.RunOnOperator("intruder", [](ClientHost& host) {
    const Deadline deadline = host.DeadlineIn(seconds(10));
    const auto transaction = host.transactions().Begin({}, deadline).value();
    REQUIRE(transaction->Put("history/foreign", "1", deadline).ok());
    REQUIRE(transaction->Commit(deadline).ok());
  });
  scene.world.RunFor(seconds(10));
  CHECK(scene.Outcome() == "history-mixed");
}

// No state of the disks makes the planner leave a gap, so the test hands the drill a plan of its own. Access checks do
// not apply to the arguments of an explicit instantiation.
std::optional<Failure> CheckPlanOf(RecoveryDrill& drill, const recovery::Plan& plan);
template <auto kPlan, auto kCheck, auto kFailure>
struct PlanCheck {
  friend std::optional<Failure> CheckPlanOf(RecoveryDrill& drill, const recovery::Plan& plan) {
    drill.*kPlan = plan;
    return (drill.*kCheck)() ? std::nullopt : drill.*kFailure;
  }
};
template struct PlanCheck<&RecoveryDrill::plan_, &RecoveryDrill::CheckPlan, &RecoveryDrill::failure_>;

TEST_CASE("Recovery drill: the plan has a gap or an overlap") {
  DrillScene scene;
  const auto outcome = [&](const Bytes& left_end, const Bytes& right_begin, const Bytes& right_end) {
    const recovery::Plan plan{.kept = {{.end = left_end}, {.begin = right_begin, .end = right_end}}};
    return CheckPlanOf(scene.drill, plan).value_or(Failure{.outcome = "ok"}).outcome;
  };
  CHECK(outcome("m", "m", "") == "ok");
  CHECK(outcome("m", "n", "") == "recovery-coverage");
  CHECK(outcome("n", "m", "") == "recovery-coverage");
  CHECK(outcome("m", "m", "z") == "recovery-coverage");
}

TEST_CASE("Write ledger: a value that is gone or was never written is reported, unless its loss is listed") {
  sim::World world({.choices = {.seed = 1}});
  SimCluster cluster(world, {.placement = true, .options = DrawStoreOptions(Random(1), false)});
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  bool done = false;
  cluster.RunOnOperator("ledger", [&](ClientHost& host) {
    const Deadline deadline = host.DeadlineIn(seconds(60));
    const std::vector<recovery::LossRange> everything(1);
    WriteLedger ledger;
    CHECK(ledger.Overwrite(host, deadline).ok());
    CHECK(ledger.Judge(host, {}, deadline)->law == "");
    CHECK(host.kv().Delete("ledger/00", deadline).ok());
    CHECK(ledger.Judge(host, {}, deadline)->law == "recovery-lost-write");
    CHECK(ledger.Judge(host, everything, deadline)->law == "");
    CHECK(host.kv().Put("ledger/00", "foreign", deadline).ok());
    CHECK(ledger.Judge(host, everything, deadline)->law == "recovery-phantom-write");
    done = true;
  });
  CHECK(world.RunUntil([&] { return done; }, seconds(60)) == sim::RunOutcome::kConditionMet);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

}  // namespace
}  // namespace orrery::faults
