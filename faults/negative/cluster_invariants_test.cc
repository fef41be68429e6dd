// The checks of a whole cluster and of a whole run fail when something happens that no fault accounts for.

#include <doctest/doctest.h>

#include <memory>
#include <utility>

#include "faults/cluster/sim_cluster.h"
#include "faults/inject/fault_executor.h"
#include "faults/inject/faulty_sites.h"
#include "faults/invariants/outcome_watch.h"
#include "faults/run/simulation.h"
#include "faults/scenario/knobs.h"
#include "faults/scenario/run_plan.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "sim/disk/sim_file.h"
#include "sim/sim_probes.h"
#include "storage/damage_record.h"

namespace orrery::faults {
namespace {

struct FoundedCluster {
  FoundedCluster() {
    cluster.Initialise();
    AwaitOperator();
  }
  ~FoundedCluster() {
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }

  void AwaitOperator() {
    REQUIRE(world.RunUntil([this] { return cluster.OperatorIdle(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  }
  const std::string& violation() const { return cluster.oracle().verdict().law; }

  sim::World world{{.choices = {.seed = 1}}};
  SimCluster cluster{world, {.spares = 1, .options = DrawStoreOptions(Random(1), false)}};
};

TEST_CASE_FIXTURE(FoundedCluster, "Cluster invariants: the members change without the operator's request") {
  for (const uint64_t store : {2, 3}) {
    cluster.AskToReadd(StoreId(store));
    AwaitOperator();
  }
  CHECK(violation().empty());
  cluster.RunOnStranger("add", [](ClientHost& host) {
    CHECK(host.admin().ChangeMembers({SimCluster::AsMember(StoreId(4))}, {}, host.DeadlineIn(seconds(10))).ok());
  });
  world.RunFor(seconds(10));
  cluster.AskToReadd(StoreId(2));
  AwaitOperator();
  CHECK(violation() == "membership-kept");
}

TEST_CASE_FIXTURE(FoundedCluster, "Cluster invariants: a sound store gives up its data") {
  const NodeId node = NodeIdOf(StoreId(1));
  REQUIRE(BeginQuarantine(world.DiskOf(node), ReadStoreIdent(world.DiskOf(node)).value().value()).ok());
  world.Crash(node, sim::CrashKind::kProcessKill);
  world.Boot(node);
  world.RunUntil([this] { return !violation().empty(); }, seconds(10));
  CHECK(violation() == "sound-store-kept");
}

TEST_CASE_FIXTURE(FoundedCluster, "Cluster invariants: a snapshot is sent more than 1.1 times") {
  const auto after = [&](uint64_t sent_bytes) {
    cluster.oracle().ObserverOf(StoreId(1))->OnSnapshotDelivered(kFirstRegion, 1000, sent_bytes);
    cluster.AfterEvent();
    return violation();
  };
  const auto restart = [&] { world.Restart(NodeIdOf(StoreId(2)), sim::CrashKind::kPowerLoss); };
  SUBCASE("after a crash before the cluster's first event, as of an offline recovery") {
    restart();
    CHECK(after(1100).empty());
    CHECK(after(1101) == "snapshot-sent-once");
  }
  SUBCASE("after a crash that no fault has announced, as in a drill") {
    CHECK(after(1100).empty());
    restart();
    CHECK(after(2000).empty());
  }
}

TEST_CASE_FIXTURE(FoundedCluster, "Cluster invariants: a store keeps running after a write to a table has failed") {
  // The test writes the table itself, so the store does not learn of the error.
  sim::SimDisk& disk = world.DiskOf(NodeIdOf(StoreId(1)));
  const auto table = disk.OpenFile("engine/999999.sst", OpenMode::kCreate).value();
  disk.SetFault(sim::DiskFault::kWriteError, sim::PathClass::kTable, {.probability = 1, .times_max = 1});
  REQUIRE_FALSE(table->Append("block").ok());
  const auto after = [&](Duration span) {
    world.RunFor(span);
    cluster.AfterEvent();
    return violation();
  };
  CHECK(after(seconds(0)).empty());
  CHECK(after(seconds(2)).empty());
  CHECK(after(seconds(2)) == "failed-write-ends-store");
}

TEST_CASE_FIXTURE(FoundedCluster,
                  "Cluster invariants: a client reports an unknown outcome without having sent anything") {
  OutcomeWatch outcomes(cluster);
  cluster.RunOnStranger("write", [&](ClientHost& host) {
    WorkloadClient client{host.runtime(), host.kv(), 0, Random(1)};
    client.stats = {.failed = 1};
    outcomes.End(host, outcomes.Begin(host, seconds(5)), {}, client);
    CHECK(violation().empty());
    client.stats = {.unknown = 1};
    outcomes.End(host, outcomes.Begin(host, seconds(5)), {}, client);
  });
  world.RunFor(seconds(1));
  CHECK(violation() == "needless-unknown");
}

/// Acts once, when the cluster is initialised.
class Intervention final : public ExternalClients {
 public:
  explicit Intervention(std::function<void(sim::World&)> action) : action_(std::move(action)) {}

  void Start(sim::World& world) override { action_(world); }
  bool finished() const override { return false; }

 private:
  std::function<void(sim::World&)> action_;
};

/// Without buggify, which also pauses stores.
RunPlan FaultlessPlan(bool placement, Duration safety = seconds(1)) {
  Scenario scenario{.placement = placement, .safety = safety, .liveness_limit = seconds(5), .random_knobs = false};
  if (!placement) scenario.workloads.push_back({.name = "register", .options = {.clients = 1}});
  return DrawPlan(scenario, {.seed = 1, .buggify_active = 0});
}

std::string OutcomeAfter(std::function<void(sim::World&)> action, RunPlan plan = FaultlessPlan(false)) {
  Intervention intervention(std::move(action));
  return RunPlanned(std::move(plan), {.external = &intervention}).outcome;
}

TEST_CASE_FIXTURE(FoundedCluster, "A cluster that is not whole says why a store counts as damaged") {
  cluster.MarkRotten(StoreId(2));
  CHECK(cluster.WhyNotWhole().contains("store 2 damaged: its disk has rot;"));
  cluster.LoseDisk(StoreId(2));
  CHECK(cluster.WhyNotWhole().contains("store 2 damaged: the operator has not replaced it;"));
}

TEST_CASE_FIXTURE(FoundedCluster, "Low space: it explains an exit only if less is left than the engine has to flush") {
  constexpr int64_t kRoom = kSimulatedReserveBytes / 3;
  const auto fill = [this](NodeId node, std::string_view file) {
    return world.DiskOf(node).OpenFile(file, OpenMode::kCreate).value()->WriteAt(0, Bytes(kRoom + 1, 'x')).code();
  };
  const auto excuses = [this](NodeId node) {
    return world.DiskOf(node).fault_counts().at(static_cast<size_t>(sim::DiskFault::kNoSpace));
  };
  REQUIRE(fill(NodeId(1), "engine/999999.sst") == StatusCode::kOk);
  REQUIRE(fill(NodeId(2), "engine/MANIFEST-999999") == StatusCode::kOk);
  FaultExecutor executor(cluster, nullptr);
  const FaultEntry fault{.id = "low",
                         .kind = FaultKind::kLowSpace,
                         .lasts = seconds(1),
                         .targets = {NodeId(1), NodeId(2)},
                         .amount = kRoom};
  REQUIRE(executor.Execute(fault).ok());
  for (const NodeId node : fault.targets) CHECK(fill(node, "more") == StatusCode::kNoSpace);
  CHECK(excuses(NodeId(1)) == 0);
  CHECK(excuses(NodeId(2)) == 1);
}

TEST_CASE("Run invariants: the runs of these tests pass without sabotage") {
  CHECK(RunPlanned(FaultlessPlan(false), {}).outcome == "ok");
  CHECK(RunPlanned(FaultlessPlan(true), {}).outcome == "ok");
}

TEST_CASE("Healing: it ends the Buggify sites that are faults, and the others can be ended at once") {
  sim::World world({.choices = {.seed = 1, .buggify_active = 1}});
  SimCluster cluster(world, {});
  FaultExecutor executor(cluster, nullptr);
  const auto is_active = [&world](std::string_view site) { return world.probes().Buggify(site.data(), 1); };
  const auto harmless = std::ranges::count_if(sim::AllBuggifySites(), is_active) -
                        std::ranges::count_if(kFaultySites, [&](std::string_view site) {
                          return is_active(site) && std::ranges::count(sim::AllBuggifySites(), site) > 0;
                        });
  executor.StopAndHeal();
  CHECK(std::ranges::none_of(kFaultySites, is_active));
  CHECK(std::ranges::count_if(sim::AllBuggifySites(), is_active) == harmless);
  world.EndBuggifySite(sim::kEverySite);
  CHECK(std::ranges::none_of(sim::AllBuggifySites(), is_active));
}

TEST_CASE("Run invariants: operations that fail are reported in the first phase that judges them") {
  RunPlan plan = FaultlessPlan(false);
  const auto words = [&plan] { return RunPlanned(plan, {.deny_successes = true}).words; };
  CHECK(words().ends_with("although all faults are healed"));
  plan.choices.buggify_sites.emplace("faults.frozen.paused", true);
  CHECK(words().ends_with("is paused"));
  CHECK(RunPlanned(plan, {}).outcome == "ok");
}

TEST_CASE("Run invariants: a store exits without a fault") {
  const auto exit = [](sim::World& world) {
    world.RunInNode(NodeId(3), [](Runtime& store) { store.process.Exit(Status(StatusCode::kIoError, "made up")); });
  };
  CHECK(OutcomeAfter(exit) == "unexplained-exit");
}

TEST_CASE("Run invariants: a store that is up never catches up") {
  struct Idle final : Node {
    void RequestStop() override {}
  };
  const auto replace = [](sim::World& world) {
    world.SetFactory(NodeId(3), [](Runtime&) { return std::make_unique<Idle>(); });
    world.Restart(NodeId(3), sim::CrashKind::kProcessKill);
  };
  CHECK(OutcomeAfter(replace) == "no-progress");
  RunPlan frozen = FaultlessPlan(false);
  frozen.choices.buggify_sites.emplace("faults.frozen.link", true);
  frozen.workloads.clear();
  frozen.shape.clients = 0;
  frozen.shape.placement = true;
  CHECK(OutcomeAfter(replace, frozen) == "not-caught-up");
}

TEST_CASE("Run invariants: the cluster's time jumps although no fault has set a clock") {
  const auto jump_later = [](sim::World& world) {
    world.Schedule(world.Now() + seconds(3), "jump", [&world] {
      for (const uint64_t store : {1, 2, 3}) {
        world.StepWallClock(NodeId(store), minutes(60));
        world.Restart(NodeId(store), sim::CrashKind::kProcessKill);
      }
    });
  };
  RunPlan plan = FaultlessPlan(true);
  plan.safety = seconds(20);
  CHECK(OutcomeAfter(jump_later, std::move(plan)) == "time-moved-by-minority");
}

TEST_CASE("Run invariants: regions keep fewer replicas than the run has configured") {
  RunPlan plan = FaultlessPlan(true);
  plan.shape.configure = [](StoreConfig& config) { config.placement.replicas = 1; };
  CHECK(RunPlanned(std::move(plan), {}).outcome == "regions-unsettled");
}

}  // namespace
}  // namespace orrery::faults
