#include "faults/negative/sabotaged_run.h"

#include <algorithm>
#include <memory>

#include "faults/cluster/sim_cluster.h"
#include "faults/cluster/sim_observer.h"
#include "faults/invariants/clock_watch.h"
#include "faults/scenario/run_plan.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "workloads/access/access_workload.h"
#include "workloads/redis/redis_workload.h"

namespace orrery::faults {
namespace {

constexpr Duration kSabotagedPhaseLimit = seconds(120);

/// A client process behind a saboteur.
class SabotagedHost final : public Node {
 public:
  SabotagedHost(Runtime& runtime, const Sabotage& sabotage, const std::vector<StoreId>& stores)
      : saboteur_(runtime, sabotage), host_(saboteur_.runtime(), stores, seconds(1)) {}

  ClientHost& host() { return host_; }
  void RequestStop() override { host_.RequestStop(); }

 private:
  Saboteur saboteur_;
  ClientHost host_;
};

RunPlan CalmPlanOf(const SabotagedRun& run) {
  Scenario scenario{.placement = true, .random_knobs = false};
  scenario.workloads.push_back({.name = run.workload, .options = {.clients = run.clients, .keys = run.keys}});
  sim::ChoiceOptions choices{.seed = 1};
  choices.calm.fill(true);
  RunPlan plan = DrawPlan(scenario, choices);
  plan.shape.finalized = !plan.shape.mixed_releases;
  plan.shape.mixed_releases = false;
  return plan;
}

class SabotagedCluster {
 public:
  SabotagedCluster(const SabotagedRun& run, const Sabotage& sabotage)
      : run_(run), plan_(CalmPlanOf(run)), workload_(MakeWorkload(run.workload, plan_.workloads[0].options).value()) {
    for (uint32_t client = 0; client < run.clients; ++client) {
      world_.SetFactory(SimCluster::ClientNode(client), [this, &sabotage](Runtime& runtime) {
        return std::make_unique<SabotagedHost>(runtime, sabotage, cluster_.stores());
      });
      world_.Restart(SimCluster::ClientNode(client), sim::CrashKind::kProcessKill);
    }
    if (auto* access = dynamic_cast<AccessWorkload*>(workload_.get())) access->ServedAt(cluster_.RedisAddresses());
    if (auto* redis = dynamic_cast<RedisWorkload*>(workload_.get())) {
      redis->ServedAt(cluster_.RedisAddresses(), SimCluster::RedisPassword());
    }
  }
  SabotagedCluster(const SabotagedCluster&) = delete;
  SabotagedCluster& operator=(const SabotagedCluster&) = delete;
  /// Fibers refer to the cluster and the workload, so they end first.
  ~SabotagedCluster() {
    for (const NodeId node : world_.nodes()) world_.Crash(node, sim::CrashKind::kProcessKill);
  }

  LawReport Run() {
    cluster_.Initialise();
    if (!Await([this] { return cluster_.initialised(); })) return LawReport::Undecided("the cluster does not start");
    for (uint32_t index = 0; index < run_.clients; ++index) Spawn(index, &SabotagedCluster::Work);
    if (!Await([this] { return running_ == 0; })) return LawReport::Undecided("the operations do not end");
    if (workload_->Judge().verdict == LawReport::Verdict::kBroken) return workload_->Judge();
    Spawn(0, &SabotagedCluster::Finish);
    if (!Await([this] { return running_ == 0; })) return LawReport::Undecided("the final reads do not end");
    const LawReport report = workload_->Judge();
    const bool broken = report.verdict == LawReport::Verdict::kBroken;
    return broken || finished_.ok() ? report : LawReport::Undecided(finished_.ToString());
  }

 private:
  bool Await(const std::function<bool()>& condition) {
    const auto look = [&] {
      clocks_.AfterEvent();
      return condition();
    };
    return world_.RunUntil(look, kSabotagedPhaseLimit) == sim::RunOutcome::kConditionMet;
  }

  void Spawn(uint32_t index, void (SabotagedCluster::*body)(WorkloadClient&)) {
    const NodeId node = SimCluster::ClientNode(index);
    ++running_;
    world_.RunInNode(node, [&](Runtime&) {
      dynamic_cast<SabotagedHost&>(*world_.NodeOf(node)).host().Spawn("client", [this, index, body](ClientHost& host) {
        WorkloadClient client{host.runtime(), host.kv(), index, Random(index)};
        client.pd = &host.pd();
        client.transactions = &host.transactions();
        client.cluster_time = &clocks_.cluster_time();
        client.observer = &observer_;
        client.rpc = &host.rpc();
        (this->*body)(client);
        --running_;
      });
    });
  }

  Operation Draw(const WorkloadClient& client) const {
    constexpr uint32_t kDrawsMax = 1000;
    const Random random = client.random.Split(client.steps);
    if (run_.kinds.empty()) return workload_->Draw(client.index, random);
    for (uint32_t draw = 0; draw < 2 * kDrawsMax; ++draw) {
      // Some kinds are only for client 0.
      const Operation operation = workload_->Draw(draw < kDrawsMax ? draw : 0, random.Split(draw));
      if (std::ranges::count(run_.kinds, operation.kind) > 0) return operation;
    }
    ORRERY_UNREACHABLE(run_.workload + " draws no operation of these kinds");
  }

  void Work(WorkloadClient& client) {
    for (client.steps = 1; client.steps <= run_.operations; ++client.steps) {
      client.runtime.scheduler.SleepFor(run_.pause);
      Operation operation = Draw(client);
      operation.ordinal = client.steps;
      workload_->Run(client, operation);
    }
  }

  void Finish(WorkloadClient& client) {
    finished_ = workload_->Finish(client, Deadline::After(client.runtime.clock.Now(), kSabotagedPhaseLimit / 2));
  }

  const SabotagedRun& run_;
  const RunPlan plan_;
  const std::unique_ptr<Workload> workload_;
  sim::World world_{{.choices = plan_.choices}};
  SimCluster cluster_{world_, plan_.shape};
  ClockWatch& clocks_ = cluster_.invariants().Get<ClockWatch>();
  SimObserver observer_{cluster_, plan_.shape, [](Duration span) { return span; }};
  uint32_t running_ = 0;
  Status finished_;
};

}  // namespace

std::string ViolationUnder(const SabotagedRun& run, const Sabotage& sabotage) {
  const Sabotage none;
  const LawReport control = SabotagedCluster(run, none).Run();
  if (control.verdict != LawReport::Verdict::kHolds) return "without sabotage: " + control.law + ": " + control.words;
  const LawReport report = SabotagedCluster(run, sabotage).Run();
  if (report.verdict == LawReport::Verdict::kUndecided) return "undecided: " + report.words;
  return report.verdict == LawReport::Verdict::kHolds ? "holds" : report.law;
}

}  // namespace orrery::faults
