#include "faults/run/simulation.h"

#include <fmt/core.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <optional>
#include <utility>

#include "faults/cluster/sim_cluster.h"
#include "faults/cluster/steady_writer.h"
#include "faults/inject/disk_crashes.h"
#include "faults/inject/fault_executor.h"
#include "faults/inject/fault_replay.h"
#include "faults/inject/job_stalls.h"
#include "faults/inject/nemesis.h"
#include "faults/invariants/clock_watch.h"
#include "faults/invariants/trouble_log.h"
#include "faults/joining/joining_drill.h"
#include "faults/module/module_workload.h"
#include "faults/recovery/recovery_drill.h"
#include "faults/run/client_runner.h"
#include "faults/run/cost_meter.h"
#include "faults/run/failure.h"
#include "faults/run/final_drain.h"
#include "faults/run/final_scan.h"
#include "faults/run/findings.h"
#include "faults/run/history_files.h"
#include "faults/run/liveness_phases.h"
#include "faults/run/recording.h"
#include "faults/run/rest_check.h"
#include "faults/run/signature.h"
#include "faults/run/violation.h"
#include "faults/scenario/run_plan.h"
#include "pd/service/safe_point_notice.h"
#include "runtime/clock.h"
#include "runtime/fiber/slice_limit.h"
#include "runtime/runtime.h"
#include "sim/sim_probes.h"
#include "sim/sim_sizes.h"
#include "sim/trace.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;
using sim::RunOutcome;

constexpr Duration kInitialisationLimit = seconds(180);
constexpr Duration kDrainLimit = seconds(120);
constexpr Duration kComparePatience = seconds(60);
constexpr Duration kStandstillPatience = seconds(5);
constexpr Duration kIntroductionLimit = seconds(3);
/// Once nothing fails any more, a store that lags needs a snapshot, and another if the first was given up or its log
/// cut meanwhile; whoever needs this many never comes to follow by the log.
constexpr uint64_t kSnapshotsMax = 20;
/// Whoever is sent no snapshot for so long follows by the log.
constexpr Duration kCalm = seconds(1);

double CpuSeconds() {
  return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

bool IsBroken(const LawReport& law) {
  return law.verdict == LawReport::Verdict::kBroken;
}

/// One run, phase by phase. The first thing that goes wrong is what the report says.
class Simulation {
 public:
  Simulation(RunPlan plan, const SimulationOptions& options)
      : plan_(std::move(plan)),
        options_(options),
        random_(Random(plan_.choices.seed).Split("simulation")),
        world_(MakeWorldOptions()),
        cluster_(world_, plan_.shape),
        clients_(plan_, options_, client_names_, cluster_, random_),
        executor_(cluster_, [this](const FaultEntry& fault) { Witness(fault); }),
        nemesis_(cluster_, executor_, plan_.faults, random_),
        replay_(cluster_, executor_, plan_.capsule == nullptr ? std::vector<FaultEntry>() : plan_.capsule->faults),
        writer_(cluster_, SteadyWriter::DrawPace(random_.Split("steady writer"))) {
    if (options_.recording != nullptr) options_.recording->Begin(plan_);
    if (options_.glance != nullptr) *options_.glance = [this](SimulationReport& report) { FillCounts(report); };
  }

  /// Fibers refer to the cluster and the workloads: they end first.
  ~Simulation() {
    if (options_.glance != nullptr) *options_.glance = nullptr;
    for (const NodeId node : world_.nodes()) world_.Crash(node, sim::CrashKind::kProcessKill);
  }

  SimulationReport Run() {
    const SliceLimit slices(plan_.shape.slice_units);
    sim::SimSizes sizes(world_);
    RunPhases();
    if (!failure_ && NeedsSnapshotsForEver()) NoProgress("end", "all stores are healthy");
    Judge();
    if (failure_) TraceLine("invariant", "verdict", failure_->outcome + ": " + failure_->words);
    if (failure_) orrery_violation();
    FillReport();
    return std::move(report_);
  }

 private:
  sim::WorldOptions MakeWorldOptions() const {
    return sim::WorldOptions{.choices = plan_.choices,
                             .wall_epoch = options_.wall_epoch,
                             .events_max = plan_.events_max,
                             .trace = options_.trace,
                             .events = options_.events,
                             .stack_fill = options_.stack_fill,
                             .scenario = plan_.scenario,
                             .repro = plan_.repro};
  }

  /// Writes the first line of `text` to the trace, if there is one. It is no event, so the fingerprint ignores it.
  void TraceLine(std::string_view actor, std::string_view kind, std::string_view text) const {
    if (options_.trace == nullptr) return;
    options_.trace->Line(world_.Now().count(), 0, actor, kind, text.substr(0, text.find('\n')));
  }

  void Witness(const FaultEntry& fault) {
    if (options_.recording != nullptr) options_.recording->Add(fault);
  }

  void RunPhases() {
    if (!Initialise() || !SetUpModules()) return;
    clients_.Start();
    if (plan_.loses_majority) drill_.StartClients(RecoveryDrill::DrawLoss(random_.Split("loss")));
    if (options_.external != nullptr) options_.external->Start(world_);
    nemesis_.Start();
    replay_.Start();
    stalls_.Start();
    crashes_.Start(std::bind_front(&Invariants::OnFault, &cluster_.invariants()),
                   std::bind_front(&SimCluster::EnsureUp, &cluster_));
    if (!Expect(RunSafetyPhase(), "safety") || Broken()) return;
    probes_during_faults_ = world_.ProbeHits();
    nemesis_.Stop();
    if (plan_.loses_majority) {
      failure_ = drill_.Run(plan_.liveness_limit, &crashes_);
      return;
    }
    crashes_.Stop();
    if (!plan_.joins) world_.EndBuggifySite(sim::kEverySite);  // A drill keeps the harmless sites.
    if (!Progressed(phases_.RunFrozen(random_.Split("frozen")), "frozen", "the phase ended early") || Broken()) return;
    if (plan_.safety_only) {
      if (Settle() && Finish()) Compare();
      if (!failure_ && !Broken()) failure_ = ScanForDueWork(cluster_, [this] { return Broken(); });
      if (plan_.joins && !failure_ && !Broken()) {
        failure_ = joining_.emplace(cluster_, random_.Split("joining")).Run(plan_.liveness_limit);
      }
      return;
    }
    if (plan_.shape.clients > 0) writer_.Start();
    if (!Settle() || !KeepUp() || !Drain() || !Finish()) return;
    Compare();
    if (!failure_ && !Broken()) failure_ = ScanForDueWork(cluster_, [this] { return Broken(); });
    if (!failure_ && !Broken() && HasServedFeeds()) failure_ = CheckRest(cluster_, [this] { return Broken(); });
  }

  /// A phase that has spent its budget of events goes on to the next whole millisecond, so that a capsule can state
  /// its end as a time.
  RunOutcome RunSafetyPhase() {
    const auto is_over = [this] {
      nemesis_.Look();
      replay_.Look();
      if (options_.external == nullptr) return Broken();
      if (AwaitsFirstFault()) answers_before_faults_ = options_.external->answers();
      return Broken() || options_.external->finished();
    };
    const Duration began = world_.Now();
    const uint64_t last_event = plan_.safety_events == 0 ? UINT64_MAX : world_.events() + plan_.safety_events;
    const auto is_spent = [&] { return world_.events() >= last_event || crashes_.has_finished_step(); };
    const RunOutcome outcome = world_.RunUntil([&] { return is_spent() || is_over(); }, plan_.safety);
    if (outcome != RunOutcome::kConditionMet || !is_spent()) return outcome;
    const Duration elapsed = world_.Now() - began;
    const Duration length = std::min<Duration>(plan_.safety, milliseconds(elapsed / milliseconds(1) + 1));
    if (options_.recording != nullptr) options_.recording->ShortenSafetyPhase(length);
    return world_.RunUntil(is_over, length - elapsed);
  }

  bool HasServedFeeds() const { return world_.SightingOf("server.feed.changes_sent").count > 0; }

  /// Something went wrong that no later event can mend. Asked after every event.
  bool Broken() {
    cluster_.AfterEvent();
    costs_.Look();
    const LawReport& first = cluster_.oracle().verdict();
    if (IsBroken(first) && !std::exchange(violation_traced_, true)) {
      TraceLine("invariant", "violation", first.law + ": " + first.words);
      orrery_violation();
    }
    if (Workload* workload = clients_.TakeCheckDue()) {
      const LawReport law = workload->Judge();
      stopped_ = stopped_ || (IsBroken(law) && options_.stop_at.ends_with(":" + law.law));
    }
    return !cluster_.unexplained_exit().empty() || IsBroken(first) || stopped_ ||
           std::ranges::any_of(modules_, &ModuleWorkload::has_failed);
  }

  bool Initialise() {
    cluster_.Initialise();
    TroubleLog& troubles = cluster_.invariants().Get<TroubleLog>();
    const auto is_ready = [&] {
      troubles.AfterEvent();
      return cluster_.initialised();
    };
    const RunOutcome outcome = world_.RunUntil(is_ready, kInitialisationLimit);
    return Progressed(outcome, "initialise", "the cluster was not initialised");
  }

  bool SetUpModules() {
    for (size_t i = 0; i < workloads_.size(); ++i) {
      auto* const loaded = dynamic_cast<ModuleWorkload*>(workloads_[i].get());
      if (loaded == nullptr) continue;
      modules_.push_back(loaded);
      cluster_.RunOnOperator({"set up", i}, [this, loaded, i](ClientHost& node) {
        WorkloadClient client = clients_.ClientOf(node, 0, random_.Split("set up").Split(i));
        set_up_ = loaded->SetUp(client, node.DeadlineIn(plan_.liveness_limit));
      });
      const RunOutcome outcome =
          world_.RunUntil([this] { return Broken() || set_up_; }, plan_.liveness_limit + kDrainLimit);
      if (Broken() || !Progressed(outcome, "set up", "SetUp of a module did not end")) return false;
      const Status status = std::exchange(set_up_, std::nullopt).value_or(Status());
      if (!status.ok()) Fail({ExitCode::kLiveness, "no-progress", "set-up", status.ToString()});
    }
    return !failure_;
  }

  /// Everybody is whole again, every client has been served since, and its last operation has come to an end.
  bool Settle() {
    const auto await = [this](const std::function<bool()>& condition) {
      const RunOutcome outcome =
          world_.RunUntil([&] { return Broken() || condition(); }, plan_.liveness_limit + kDrainLimit);
      const std::string complaint =
          fmt::format("after healing, {} clients wait;{}", clients_.operations_under_way(), cluster_.WhyNotWhole());
      return !Broken() && Progressed(outcome, "settle", complaint);
    };
    if (!await([this] { return executor_.regions().idle() && cluster_.Whole(); })) return false;
    if (!Progressed(phases_.RunHealed(), "settle", "the phase ended early") || Broken()) return false;
    clients_.Stop();
    if (!await([this] { return clients_.operations_under_way() == 0 && cluster_.Whole(); })) return false;
    // A store that has just joined misses the others' Redis messages for about a second. After that the final checks
    // require them, so running out of time excuses nothing.
    const auto is_known = [this] { return Broken() || cluster_.StoresKnowEachOther(); };
    if (plan_.shape.placement) world_.RunUntil(is_known, kIntroductionLimit);
    return !Broken();
  }

  /// Everybody follows by the log while clients write: all that was committed when this began is applied everywhere,
  /// and for a while nobody is sent a snapshot. Then the writes end.
  bool KeepUp() {
    const SimCluster::Positions committed = cluster_.Committed();
    uint64_t snapshots = 0;
    Duration calm_since;
    // The end of the calm is an event of its own: where others happen to fall differs between a run and its replay.
    const auto begin_calm = [&] {
      calm_since = world_.Now();
      world_.Schedule(calm_since + kCalm, "calm", [] {});
    };
    begin_calm();
    const auto follows = [&] {
      if (const uint64_t sent = cluster_.oracle().SeenOf(Moment::kSend).count; sent != snapshots) {
        snapshots = sent;
        begin_calm();
      }
      return world_.Now() - calm_since >= kCalm && cluster_.AllApplied(committed);
    };
    const RunOutcome outcome = world_.RunUntil([&] { return Broken() || follows(); }, plan_.liveness_limit);
    if (Broken()) return false;
    if (!Progressed(outcome, "keep up", "not every replica keeps up through the log while clients write")) return false;
    writer_.Stop();
    return Progressed(world_.RunUntil([&] { return writer_.idle(); }, kDrainLimit), "keep up", "a write does not end");
  }

  bool Drain() {
    if (!plan_.shape.placement) return true;
    const FinalDrain drain(cluster_, executor_.regions(), plan_.shape.spares > 0, random_.Split("drain"),
                           [this] { cluster_.invariants().Get<TroubleLog>().OnGracefulStop(); });
    const RunOutcome outcome = world_.RunUntil([&] { return Broken() || drain.IsDone(); }, FinalDrain::kPatience);
    if (Broken()) return false;
    if (outcome != RunOutcome::kTimeLimit) return Progressed(outcome, "drain", "regions do not settle");
    Fail(drain.Complaint());
    return false;
  }

  /// Every workload reads its final state.
  bool Finish() {
    // Workloads wait for garbage collection, which gives TiKV clients notice first.
    const Duration limit = plan_.liveness_limit + (plan_.shape.tikv_clients ? kSafePointNotice : Duration(0));
    size_t finished = 0;
    Status first_error;
    for (size_t i = 0; i < workloads_.size(); ++i) {
      cluster_.RunOnOperator({"finish", i}, [&, i](ClientHost& node) {
        WorkloadClient client = clients_.ClientOf(node, 0, random_.Split("finish").Split(i));
        const Status status = workloads_[i]->Finish(client, Deadline::After(node.runtime().clock.Now(), limit));
        if (!status.ok() && first_error.ok()) first_error = status;
        ++finished;
        TraceLine(fmt::format("{}{}/final", workloads_[i]->name(), i), "final", "the final reads have ended");
        clients_.OnProgressOf(*workloads_[i]);
      });
    }
    const RunOutcome outcome =
        world_.RunUntil([&] { return Broken() || finished == workloads_.size(); }, plan_.liveness_limit + kDrainLimit);
    if (Broken()) return false;
    if (!Progressed(outcome, "finish", "the final reads did not end")) return false;
    if (first_error.ok()) return true;
    NoProgress("finish", "after healing: " + first_error.ToString());
    return false;
  }

  void Compare() {
    bool done = false;
    LawReport replicas;
    cluster_.CompareReplicas(kComparePatience, [&](LawReport report) {
      replicas = std::move(report);
      done = true;
    });
    const RunOutcome outcome = world_.RunUntil([&] { return done || Broken(); }, kComparePatience * 2);
    if (Broken() || !Progressed(outcome, "compare", "the replicas were not compared")) return;
    if (replicas.verdict == LawReport::Verdict::kBroken)
      Fail({ExitCode::kSafety, replicas.law, replicas.kind, replicas.words});
    if (replicas.verdict == LawReport::Verdict::kUndecided) {
      NoProgress("compare", replicas.words);
    }
  }

  bool Expect(RunOutcome outcome, std::string_view phase) {
    if (outcome == RunOutcome::kTimeLimit) return true;
    return Progressed(outcome, phase, "the " + std::string(phase) + " phase ended early");
  }

  bool Progressed(RunOutcome outcome, std::string_view phase, std::string_view complaint) {
    if (outcome == RunOutcome::kConditionMet) return true;
    if (outcome == RunOutcome::kTimeLimit) {
      NoProgress(phase, complaint);
    } else {
      const std::string cause = outcome == RunOutcome::kEventBudget
                                    ? fmt::format(", because the run has reached events_max = {}", plan_.events_max)
                                    : "";
      Fail({ExitCode::kLiveness, std::string(RunOutcomeName(outcome)), std::string(phase),
            fmt::format("{}{}\n{}", complaint, cause, world_.Describe())});
    }
    return false;
  }

  /// One bug may be noticed in any phase: what stands still says more than when.
  bool NeedsSnapshotsForEver() const {
    return cluster_.healed() && cluster_.oracle().SnapshotsSinceHealing().count > kSnapshotsMax;
  }

  void NoProgress(std::string_view phase, std::string_view complaint) {
    if (NeedsSnapshotsForEver()) {
      const auto [count, store, region] = cluster_.oracle().SnapshotsSinceHealing();
      return Fail({ExitCode::kLiveness, "no-progress", "snapshots",
                   fmt::format("{}: {}, but since nothing fails any more store {} was sent {} snapshots of region {}",
                               phase, complaint, store.value(), count, region.value())});
    }
    Fail({ExitCode::kLiveness, "no-progress", std::string(cluster_.Standstill(kStandstillPatience)),
          fmt::format("{}: {}\n{}", phase, complaint, world_.Describe())});
  }

  void Fail(Failure failure) {
    if (!failure_) failure_ = std::move(failure);
  }

  /// Safety first: a broken law explains a lack of progress, not the other way round.
  void Judge() {
    const std::optional<Failure> earlier = std::exchange(failure_, std::nullopt);
    if (earlier && earlier->code == ExitCode::kSafety) Fail(*earlier);
    const LawReport& oracle = cluster_.oracle().verdict();
    const bool has_stalled = oracle.law == "unavailable" || oracle.law == "not-caught-up";
    if (IsBroken(oracle) && !has_stalled) Fail({ExitCode::kSafety, oracle.law, oracle.kind, oracle.words});
    const bool undecided = JudgeWorkloads();
    if (!cluster_.unexplained_exit().empty()) {
      const Status& reason = cluster_.unexplained_reason();
      Fail({ExitCode::kNodeCrashed, "unexplained-exit",
            fmt::format("{}: {}", StatusCodeName(reason.code()), MessageForm(reason.message())),
            cluster_.unexplained_exit()});
    }
    if (has_stalled) Fail({ExitCode::kLiveness, oracle.law, oracle.kind, oracle.words});
    // The final checks and the drills take a world that has stopped for a cluster that makes no progress.
    const bool is_cut_off = earlier && earlier->code == ExitCode::kLiveness && world_.events() >= plan_.events_max &&
                            earlier->outcome != RunOutcomeName(RunOutcome::kEventBudget);
    if (is_cut_off) Progressed(RunOutcome::kEventBudget, "end", "the checks did not end");
    if (earlier) Fail(*earlier);
    if (undecided) Fail({ExitCode::kUndecided, "undecided", "", "a checker's budget ran out"});
  }

  /// True if a law could not be decided.
  bool JudgeWorkloads() {
    bool undecided = false;
    for (const std::unique_ptr<Workload>& workload : workloads_) {
      const LawReport law = workload->Judge();
      report_.workloads.push_back({std::string(workload->name()), law, workload->stats()});
      if (law.verdict == LawReport::Verdict::kBroken) {
        Fail({ExitCode::kSafety, law.law, law.kind, fmt::format("{}: {}", workload->name(), law.words)});
      }
      undecided = undecided || law.verdict == LawReport::Verdict::kUndecided;
    }
    return undecided;
  }

  bool AwaitsFirstFault() const { return plan_.has_listed_faults && nemesis_.tally().begun.empty(); }

  bool HasWorked() const {
    if (options_.external != nullptr) return options_.external->answers() > answers_before_faults_;
    return workloads_.empty() || std::ranges::any_of(workloads_, [](const std::unique_ptr<Workload>& workload) {
             const auto* const loaded = dynamic_cast<const ModuleWorkload*>(workload.get());
             return loaded == nullptr ? workload->stats().acknowledged > 0 : loaded->has_worked();
           });
  }

  /// What is counted all the time, whatever becomes of the run.
  void FillCounts(SimulationReport& report) const {
    report.events = world_.events();
    report.virtual_seconds = static_cast<double>(world_.Now().count()) / 1e9;
    report.cpu_seconds = CpuSeconds() - cpu_start_;
    report.safety_only = plan_.safety_only;
    report.stores = cluster_.stores().size();
    for (const std::unique_ptr<Workload>& workload : workloads_) {
      report.acknowledged += workload->stats().acknowledged;
      report.unknown += workload->stats().unknown;
      report.failed += workload->stats().failed;
      report.refused += workload->stats().refused;
    }
    report.elections = cluster_.oracle().elections();
    report.entries = cluster_.oracle().entries_applied();
    report.restarts = world_.FaultCount(sim::WorldFault::kRestart);
    report.replaced = cluster_.replaced();
    report.snapshots_since_healing = cluster_.oracle().SnapshotsSinceHealing().count;
    for (const auto& [name, count] : world_.FaultCounts()) {
      if (count > 0) report.faults[name] = count;
    }
    report.tally = plan_.capsule == nullptr ? nemesis_.tally() : replay_.tally();
    report.tally.exercised = HasWorked() && !AwaitsFirstFault();
    if (HasWorked() && AwaitsFirstFault() && plan_.has_thinned_faults) report.tally.exercised.reset();
    report.procedure_steps = crashes_.procedure_steps();
    report.probes = world_.ProbeHits();
    report.probes_during_faults = probes_during_faults_.value_or(report.probes);
    const JudgedShare& operations = bound_.share();
    report.judged = {{"timeouts", operations}, {"failures", operations}, {"catch_up", phases_.caught_up()}};
  }

  void FillReport() {
    FillCounts(report_);
    report_.scenario = plan_.scenario;
    report_.repro = plan_.repro;
    report_.seed = plan_.choices.seed;
    report_.fingerprint = world_.fingerprint();
    report_.costs = costs_.Costs();
    report_.stale = replay_.Stale();
    for (const std::string& name : world_.UnusedLatencies()) {
      report_.stale.push_back({name, "nothing was sent on this way and channel then"});
    }
    const Status written = WriteHistories(workloads_, options_.history_folder);
    if (!written.ok()) Fail({ExitCode::kHarness, "harness", "history", std::string(written.message())});
    report_.outcome = "ok";
    if (!failure_) return;
    report_.exit_code = failure_->code;
    report_.outcome = std::move(failure_->outcome);
    report_.symptom = std::move(failure_->symptom);
    report_.words = std::move(failure_->words);
    report_.synced_losses = SyncedLossesOf(cluster_);
    if (report_.outcome == "replica-divergence") report_.words += DifferingRowsOf(cluster_);
  }

  const double cpu_start_ = CpuSeconds();
  const RunPlan plan_;
  const SimulationOptions& options_;
  Random random_;
  const ClientNames client_names_{plan_, options_.trace};  ///< The trace needs them before any client boots.
  uint64_t answers_before_faults_ = 0;                     ///< To the external clients, until the first fault.
  std::vector<ModuleWorkload*> modules_;                   ///< The workloads that come from modules.
  std::optional<Status> set_up_;                           ///< What the latest SetUp of one has returned.
  sim::World world_;
  DiskCrashes crashes_{world_};
  SimCluster cluster_;
  JobStalls stalls_{cluster_};
  ClientRunner clients_;
  const std::vector<std::unique_ptr<Workload>>& workloads_ = clients_.workloads();
  const OperationBound& bound_ = cluster_.invariants().Get<OperationBound>();
  FaultExecutor executor_;
  Nemesis nemesis_;
  FaultReplay replay_;
  LivenessPhases phases_{cluster_, executor_, clients_, [this] { return Broken(); }, plan_.liveness_limit};
  SteadyWriter writer_;
  RecoveryDrill drill_{cluster_, executor_, plan_.shape, random_.Split("recovery")};
  std::optional<JoiningDrill> joining_;
  CostMeter costs_{cluster_, options_.wall_epoch};
  bool violation_traced_ = false;
  bool stopped_ = false;
  std::optional<std::map<std::string, uint64_t>> probes_during_faults_;
  std::optional<Failure> failure_;
  SimulationReport report_;
};

}  // namespace

SimulationReport RunSimulation(const Scenario& scenario, const SimulationOptions& options) {
  RunPlan plan = DrawPlan(scenario, options.choices);
  if (!options.repro.empty()) plan.repro = options.repro;
  return Simulation(std::move(plan), options).Run();
}

SimulationReport RunPlanned(RunPlan plan, const SimulationOptions& options) {
  return Simulation(std::move(plan), options).Run();
}

SimulationReport ReplayCapsule(const Capsule& capsule, const SimulationOptions& options) {
  return Simulation(PlanOf(capsule, options.choices, options.repro), options).Run();
}

}  // namespace orrery::faults
