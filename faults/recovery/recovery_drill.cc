#include "faults/recovery/recovery_drill.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>

#include "faults/inject/disk_crashes.h"
#include "faults/invariants/clock_watch.h"
#include "faults/recovery/offline_tool.h"
#include "raft/region/log/group_storage.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/offline/recovery/apply_plan.h"
#include "server/offline/recovery/files.h"
#include "server/offline/recovery/make_plan.h"
#include "server/offline/recovery/pd_founding.h"
#include "server/offline/recovery/stopped_store.h"
#include "server/offline/recovery/take_survey.h"

namespace orrery::faults {
namespace {

using sim::CrashKind;
using sim::ExitCode;

constexpr Duration kRequestPatience = seconds(2);
/// How long a store is given to refuse a directory.
constexpr Duration kRefusalPatience = seconds(2);
/// An application makes some dozen changes to the disk, more with many regions.
constexpr uint64_t kCrashPointMax = 90;
constexpr int kCrashesMax = 3;
constexpr double kTotalLossShare = 0.25;
constexpr double kHistoriesShare = 0.3;

CrashKind DrawCrash(Random& random) {
  return random.Chance(0.5) ? CrashKind::kPowerLoss : CrashKind::kProcessKill;
}

/// As World::RunUntil, but the time for which `node` stands still within a turn does not count. Such a pause can
/// outlast its process, and then holds up the next start.
sim::RunOutcome RunWhileAwake(sim::World& world, NodeId node, const std::function<bool()>& condition, Duration limit) {
  limit += std::max(world.LoopBusyUntil(node) - world.Now(), Duration(0));
  while (true) {
    const Duration paused = world.PausedWithinTurns(node);
    const sim::RunOutcome outcome = world.RunUntil(condition, limit);
    limit = world.PausedWithinTurns(node) - paused;
    if (outcome != sim::RunOutcome::kTimeLimit || limit == Duration(0)) return outcome;
  }
}

void CountPlan(const recovery::Plan& plan, Probes& probes) {
  if (!plan.kept.empty() && !plan.pieces.empty()) ORRERY_PROBE(probes, "faults.recovery.some_regions_kept");
  if (!plan.pd.source.valid()) ORRERY_PROBE(probes, "faults.recovery.pd_without_replica");
  if (plan.pd.complete) ORRERY_PROBE(probes, "faults.recovery.pd_had_majority");
  for (const recovery::Piece& piece : plan.pieces) {
    if (piece.complete) ORRERY_PROBE(probes, "faults.recovery.rebuilt_without_loss");
    if (!piece.source.valid()) ORRERY_PROBE(probes, "faults.recovery.empty_region");
  }
}

}  // namespace

RecoveryDrill::RecoveryDrill(SimCluster& cluster, FaultExecutor& executor, const ClusterShape& shape, Random random)
    : cluster_(cluster), world_(cluster.world()), executor_(executor), shape_(shape), random_(random) {}

RecoveryDrill::Loss RecoveryDrill::DrawLoss(Random random) {
  if (random.Split("histories").Chance(kHistoriesShare)) return Loss::kHistories;
  return random.Chance(kTotalLossShare) ? Loss::kEverything : Loss::kMajority;
}

void RecoveryDrill::StartClients(Loss loss) {
  if (loss == Loss::kHistories) histories_.emplace(cluster_, shape_, random_.Split("histories")).StartClients();
  if (loss == Loss::kEverything) {
    BackupDrill& backups = backups_.emplace(ledger_, random_.Split("backups"));
    cluster_.RunOnOperator("backups", [&backups](ClientHost& host) { backups.KeepBackingUp(host); });
  }
  for (uint32_t writer = 0; writer < WriteLedger::kWriters; ++writer) {
    cluster_.RunOnOperator({"ledger", writer}, [this, writer](ClientHost& host) {
      ledger_.RunWriter(host, writer, random_.Split("writer").Split(writer));
    });
  }
  cluster_.RunOnOperator("reshaper", [this](ClientHost& host) { Reshape(host, random_.Split("reshaper")); });
}

/// Splits between the ledger's keys, and merges. Unlike the faults, it goes on until the stores are lost.
void RecoveryDrill::Reshape(ClientHost& host, Random random) {
  constexpr uint64_t kRegionsMax = 24;
  while (true) {
    host.runtime().scheduler.SleepFor(milliseconds(random.Between(50, 700)));
    const Deadline deadline = host.DeadlineIn(kRequestPatience);
    const std::map<RegionId, Region>& regions = cluster_.oracle().region_laws().regions();
    if (random.Below(kRegionsMax) < regions.size()) {
      const RegionId source = std::next(regions.begin(), static_cast<ptrdiff_t>(random.Below(regions.size())))->first;
      host.pd().ChangeRegion({.kind = RegionWish::Kind::kMerge, .region = source}, deadline).IgnoreError();
    } else if (const Result<uint64_t> id = host.pd().GetIds(1, deadline); id.ok()) {
      newest_id_ = std::max(newest_id_, *id);
      host.admin().Split(ledger_.DrawRowKey(random), RegionId(*id), deadline).IgnoreError();  // It may not be possible.
    }
  }
}

std::optional<Failure> RecoveryDrill::Run(Duration patience, DiskCrashes* crashes) {
  LoseStores();
  if (crashes != nullptr) crashes->Stop();
  StopEverything();
  if (crashes != nullptr) crashes->StartWithInstantRestarts();
  if (histories_) return histories_->Run(patience);
  if (backups_) {
    if (Rebuild(patience)) ORRERY_PROBE(world_.probes(), "faults.recovery.rebuilt");
    return failure_;
  }
  if (!SurveyAndPlan() || !CheckPlan()) return failure_;
  AddRecoveredCluster();
  const auto apply = [this](const recovery::Survivor& survivor) { return Apply(survivor.store.store); };
  if (std::ranges::all_of(plan_.survivors, apply) && CheckLostStoreIsRefused() && CheckNewCluster(patience)) {
    ORRERY_PROBE(world_.probes(), "faults.recovery.finished");
  }
  return failure_;
}

void RecoveryDrill::RunOldCluster(Duration span, const std::function<bool()>& until) {
  world_.RunUntil(
      [&] {
        cluster_.AfterEvent();
        return until && until();
      },
      span);
}

/// Until the probe has been hit so many more times, or for a few seconds.
void RecoveryDrill::AwaitProbe(std::string_view probe, uint64_t hits) {
  const uint64_t awaited = world_.SightingOf(probe).count + hits;
  RunOldCluster(seconds(8), [&] { return world_.SightingOf(probe).count >= awaited; });
}

/// In many runs the survivors are cut off first and fall behind, or the loss comes in the middle of a change.
void RecoveryDrill::LoseStores() {
  Random random = random_.Split("loss");
  std::vector<StoreId> candidates = cluster_.stores();
  const uint64_t count = 1 + random.Below(std::max<size_t>(candidates.size(), 2) - 1);
  sim::NodeSet doomed;
  sim::NodeSet spared;
  while (!candidates.empty()) {
    const auto drawn = candidates.begin() + static_cast<ptrdiff_t>(random.Below(candidates.size()));
    (doomed.size() < count ? doomed : spared).push_back(NodeIdOf(*drawn));
    candidates.erase(drawn);
  }
  if (!spared.empty() && random.Chance(0.45)) {
    AwaitProbe("server.txn.prewritten", 3);
    // One that is cut off from the other survivors too keeps locks whose outcome they forget.
    sim::NodeSet others = doomed;
    const bool alone = random.Chance(0.6);
    if (alone) others.insert(others.end(), spared.begin() + 1, spared.end());
    world_.Partition(alone ? sim::NodeSet{spared.front()} : spared, others);
    RunOldCluster(milliseconds(random.Between(0, 12'000)));
  }
  if (random.Chance(0.8)) {
    constexpr std::array kMoments = {"region.split.applied",
                                     "region.merge.frozen",
                                     "region.merge.absorbed",
                                     "region.merge.absorbed",
                                     "region.snapshot.installed",
                                     "server.agent.instructed",
                                     "faults.recovery.raw_acknowledged",
                                     "faults.recovery.raw_acknowledged"};
    const char* const moment = kMoments[random.Below(kMoments.size())];
    AwaitProbe(moment, 1 + random.Below(2));
  }
  for (const NodeId node : doomed) {
    lost_.insert(StoreOf(node));
    cluster_.HoldDown(StoreOf(node), true);
    world_.Crash(node, CrashKind::kPowerLoss);
  }
  if (random.Chance(0.3)) RunOldCluster(milliseconds(random.Between(0, 3000)));
}

void RecoveryDrill::StopEverything() {
  Random random = random_.Split("stop");
  for (const NodeId node : world_.nodes()) {
    if (!IsClientNode(node)) world_.Crash(node, DrawCrash(random));
  }
  cluster_.damage().StopAwaitingRebuilds();
  executor_.StopAndHeal();  // It wipes rotten disks, and boots what it finds down.
  cluster_.machines().Retire();
  for (const StoreId store : cluster_.stores()) {
    world_.ForgetCrashInDisk(NodeIdOf(store));
    if (!cluster_.Holders().contains(store)) lost_.insert(store);
  }
  for (const NodeId node : world_.nodes()) world_.Crash(node, CrashKind::kProcessKill);
  for (const auto& [id, region] : cluster_.oracle().region_laws().regions()) {
    newest_id_ = std::max(newest_id_, id.value());
  }
}

bool RecoveryDrill::SurveyAndPlan() {
  std::vector<recovery::Survey> surveys;
  for (const StoreId store : cluster_.stores()) {
    if (lost_.contains(store)) continue;
    recovery::Survey taken;
    const Status status = RunOfflineToolToEnd(world_, NodeIdOf(store), [&](Runtime& runtime) {
      ORRERY_ASSIGN_OR_RETURN(const recovery::Survey survey, recovery::TakeSurvey(runtime, shape_.options.engine));
      ORRERY_ASSIGN_OR_RETURN(taken, recovery::DecodeSurvey(recovery::EncodeSurvey(survey)));
      return Status::Ok();
    });
    if (status.ok()) {
      surveys.push_back(std::move(taken));
    } else if (status.code() == StatusCode::kNotFound) {
      lost_.insert(store);  // A fault has taken its disk.
    } else {
      return Fail(ExitCode::kSafety, "recovery-refused", "inspect",
                  "store " + ToString(store) + ": " + status.ToString());
    }
  }
  return Plan(std::move(surveys));
}

/// Gives up further stores until a majority is lost.
bool RecoveryDrill::Plan(std::vector<recovery::Survey> surveys) {
  Random random = random_.Split("further losses");
  const auto holds_data = [](const recovery::Survey& survey) { return survey.maxima.region_id > kPdRegion.value(); };
  while (std::ranges::any_of(surveys, holds_data)) {
    Result<recovery::Plan> plan = recovery::MakePlan(surveys, {.lost = lost_, .allow_empty = true});
    if (plan.ok()) plan = recovery::DecodePlan(recovery::EncodePlan(*plan));
    if (plan.ok()) {
      plan_ = *std::move(plan);
      if (surveys.size() == 1) NoteSurvivingLogs(surveys.front().store.store);
      return true;
    }
    const bool all_were_removed = plan.status().reason() == StatusReason::kNoSurvivingData;
    if (all_were_removed) break;
    if (plan.code() != StatusCode::kAlreadyExists) {
      return Fail(ExitCode::kSafety, "recovery-refused", "plan", plan.status().ToString());
    }
    ORRERY_PROBE(world_.probes(), "faults.recovery.not_needed");
    const auto drawn = surveys.begin() + static_cast<ptrdiff_t>(random.Below(surveys.size()));
    lost_.insert(drawn->store.store);
    surveys.erase(drawn);
  }
  ORRERY_PROBE(world_.probes(), "faults.recovery.nothing_survived");
  return false;
}

/// With one survivor there is no choice of logs, so everything that it has not applied yet must be replayed.
void RecoveryDrill::NoteSurvivingLogs(StoreId store) {
  const Status read = RunOfflineToolToEnd(world_, NodeIdOf(store), [&](Runtime& runtime) {
    ORRERY_ASSIGN_OR_RETURN(const StoreIdent ident, recovery::ReadIdent(runtime));
    StoreDirectory directory(runtime);
    ORRERY_RETURN_IF_ERROR(recovery::OpenAs(directory, ident, shape_.options.engine));
    for (const RegionId region : directory.logs().Groups()) {
      GroupStorage log(*directory.logs().Find(region));
      ORRERY_RETURN_IF_ERROR(log.Load());
      if (log.applied().applied == log.LastIndex()) continue;
      std::vector<raft::Entry> entries;
      ORRERY_RETURN_IF_ERROR(log.Entries(log.applied().applied.Next(), log.LastIndex().Next(), SIZE_MAX, entries));
      for (const raft::Entry& entry : entries) ledger_.NoteSurvivingEntry(entry.payload.view());
    }
    return Status::Ok();
  });
  ORRERY_ASSERT(read.ok());  // The survey has read the same.
}

bool RecoveryDrill::CheckPlan() {
  CountPlan(plan_, world_.probes());
  std::vector<Region> regions = plan_.kept;
  for (const recovery::Piece& piece : plan_.pieces) {
    regions.push_back(piece.region);
    if (piece.region.id.value() > newest_id_) continue;
    return Fail(ExitCode::kSafety, "recovery-reissued", "id",
                fmt::format("{} is new, but ids up to {} were issued before", ToString(piece.region), newest_id_));
  }
  std::ranges::sort(regions, {}, &Region::begin);
  for (size_t i = 0; i < regions.size(); ++i) {
    const bool follows = regions[i].begin == (i == 0 ? Bytes() : regions[i - 1].end);
    if (follows && regions[i].end.empty() == (i + 1 == regions.size())) continue;
    return Fail(ExitCode::kSafety, "recovery-coverage", "",
                "the plan has a gap or an overlap at " + ToString(regions[i]));
  }
  return true;
}

void RecoveryDrill::AddRecoveredCluster() {
  const PdState pd = recovery::PdStateOf(plan_.pd.rows).value();
  replicas_ = pd.cluster().replicas;
  ClusterSite site = SiteOfRebuilding(cluster_, {});
  site.id = plan_.new_cluster;
  for (const recovery::GroupMember& member : plan_.pd.members) site.founders.push_back(member.life.store);
  const auto state_of = [&pd](StoreId store) {
    return pd.stores().contains(store) ? pd.stores().at(store).state : StoreState::kUp;
  };
  size_t usable = 0;
  for (const recovery::Survivor& survivor : plan_.survivors) {
    site.with_data.insert(survivor.store.store);
    if (state_of(survivor.store.store) == StoreState::kUp) ++usable;
  }
  site.machines.assign(site.with_data.begin(), site.with_data.end());
  const size_t wanted = replicas_ + random_.Split("new stores").Below(2);
  for (uint64_t id = cluster_.stores().back().value() + 1; usable < wanted; ++id, ++usable)
    site.machines.emplace_back(id);
  recovered_.emplace(world_, ContinuedShape(shape_), site, &cluster_);
  recovered_->invariants().Get<ClockWatch>().OnTimeSet(plan_.first_time_ms);
  for (const StoreId store : site.with_data) {
    // The placement driver refuses a survivor that it had removed.
    if (state_of(store) == StoreState::kTombstone) recovered_->ExpectExit(store, StatusCode::kConflict);
  }
}

void RecoveryDrill::BringBackLostStores() {
  sim::NodeSet old_nodes;
  sim::NodeSet new_nodes = {recovered_->site().operator_node};
  for (const StoreId store : recovered_->stores()) new_nodes.push_back(NodeIdOf(store));
  for (const StoreId store : plan_.lost) old_nodes.push_back(NodeIdOf(store));
  // The simulated network does not compare cluster ids. The real one refuses a process of another cluster.
  if (plan_.new_cluster != plan_.old_cluster) world_.Partition(old_nodes, new_nodes);
  for (const StoreId store : plan_.lost) {
    cluster_.HoldDown(store, false);
    cluster_.EnsureUp(store);
  }
}

std::string RecoveryDrill::Unsettled() const {
  for (const auto& [id, region] : recovered_->oracle().region_laws().regions()) {
    const auto is_good = [this](const RegionMember& member) {
      return !member.learner && std::ranges::count(recovered_->stores(), member.life.store) > 0;
    };
    const auto voters = static_cast<size_t>(std::ranges::count_if(region.members, is_good));
    if (voters == replicas_ && voters == region.members.size()) continue;
    return fmt::format("{} has {} members, of which {} vote on running stores; it needs {}", ToString(region),
                       region.members.size(), voters, replicas_);
  }
  return recovered_->oracle().region_laws().Gap();
}

bool RecoveryDrill::Apply(StoreId store) {
  Random random = random_.Split("apply").Split(store.value());
  const NodeId node = NodeIdOf(store);
  recovery::Applied applied = recovery::Applied::kNow;
  const auto apply = [&](Runtime& runtime) {
    const auto count_lock = [&](ByteView, Timestamp) {
      ORRERY_PROBE(runtime.probes, "faults.recovery.old_lock_removed");
    };
    ORRERY_ASSIGN_OR_RETURN(applied, recovery::ApplyPlan(runtime, shape_.options.engine, plan_, count_lock));
    return Status::Ok();
  };
  std::optional<Status> status;
  bool started = false;
  for (int crashes = 0; !status; ++crashes) {
    status = RunOfflineTool(world_, node, apply, [&] {
      if (crashes == kCrashesMax || !random.Chance(0.6)) return;
      const uint64_t point = 1 + random.Below(kCrashPointMax);
      world_.CrashAtDiskMutation(node, point, DrawCrash(random));
    });
    if (!status && !CheckRefusedWhileUnfinished(store, started)) return false;
  }
  if (!status->ok()) {
    return Fail(ExitCode::kSafety, "recovery-refused", "apply", "store " + ToString(store) + ": " + status->ToString());
  }
  if (started && applied != recovery::Applied::kBefore) {
    return Fail(ExitCode::kSafety, "recovery-unfinished-start", "",
                "store " + ToString(store) + " started on a directory to which the plan was not yet applied");
  }
  world_.Crash(node, CrashKind::kPowerLoss);  // What was reported as done must be durable.
  return true;
}

/// Sets `started` if the store accepts the directory, which is right only if the crash came after the last step.
bool RecoveryDrill::CheckRefusedWhileUnfinished(StoreId store, bool& started) {
  ORRERY_PROBE(world_.probes(), "faults.recovery.apply_crashed");
  const NodeId node = NodeIdOf(store);
  const Status status = RunOfflineToolToEnd(world_, node, [&](Runtime& runtime) {
    return StoreDirectory(runtime).Open(
        {.cluster = ToString(plan_.new_cluster), .store = store, .engine = shape_.options.engine});
  });
  started = started || status.ok();
  if (status.ok() || status.code() == StatusCode::kWrongTarget) return true;
  return Fail(ExitCode::kSafety, "recovery-unfinished-start", "error",
              "store " + ToString(store) + ": " + status.ToString());
}

/// An operator may give a returning machine the new cluster's file.
bool RecoveryDrill::CheckLostStoreIsRefused() {
  for (const StoreId store : lost_) {
    const size_t earlier_exits = world_.exits().size();
    recovered_->machines().Add(store, true);
    recovered_->EnsureUp(store);
    const auto ended = [&] { return world_.exits().size() > earlier_exits; };  // A crash is no refusal.
    const sim::RunOutcome outcome = RunWhileAwake(world_, NodeIdOf(store), ended, kRefusalPatience);
    if (outcome == sim::RunOutcome::kConditionMet) continue;
    if (outcome != sim::RunOutcome::kTimeLimit) {
      return Fail(ExitCode::kLiveness, std::string(sim::RunOutcomeName(outcome)), "drill", world_.Describe());
    }
    return Fail(ExitCode::kSafety, "recovery-old-store", "",
                "the lost store " + ToString(store) + " joined the new cluster");
  }
  return true;
}

Result<LawReport> RecoveryDrill::CheckNumbers(ClientHost& host, Deadline deadline) const {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp timestamp, host.pd().GetTimestamp(deadline));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t id, host.pd().GetIds(1, deadline));
  // Once clocks were set, only lost stores may have known the time. Then the reads show whether stored commits are
  // visible.
  const bool clocks_were_right = world_.FaultCount(sim::WorldFault::kClockStepForward) == 0 &&
                                 world_.FaultCount(sim::WorldFault::kClockStepBack) == 0;
  if (clocks_were_right && timestamp <= ledger_.newest_timestamp()) {
    return LawReport::Broken("recovery-reissued",
                             fmt::format("the first timestamp is {}, but {} was issued before", timestamp.value(),
                                         ledger_.newest_timestamp().value()),
                             "timestamp");
  }
  uint64_t newest_id = newest_id_;
  for (const recovery::Piece& piece : plan_.pieces) newest_id = std::max(newest_id, piece.region.id.value());
  if (id > newest_id) return LawReport::Holds();
  return LawReport::Broken("recovery-reissued", fmt::format("id {} is issued, but {} was before", id, newest_id), "id");
}

Result<LawReport> RecoveryDrill::CheckData(ClientHost& host, Deadline deadline) {
  Result<LawReport> report = LawReport::Holds();
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, [&] {
    report = CheckNumbers(host, deadline);
    return report.status();
  }));
  const auto holds = [&] { return report.ok() && report->verdict == LawReport::Verdict::kHolds; };
  if (holds()) report = ledger_.Judge(host, recovery::LossRanges(plan_), deadline);
  if (!holds()) return report;
  // Transactions of the old cluster are all dead, torn ones included.
  ORRERY_RETURN_IF_ERROR(host.Insist(deadline, [&] {
    const bool are_gone = host.transactions().ClearLocks(host.DeadlineIn(kRequestPatience)).value_or(1) == 0;
    return are_gone ? Status::Ok() : Status(StatusCode::kTimeout, "old locks remain");
  }));
  ORRERY_RETURN_IF_ERROR(ledger_.Overwrite(host, deadline));
  return ledger_.Judge(host, {}, deadline);
}

bool RecoveryDrill::CheckNewCluster(Duration patience) {
  Random random = random_.Split("restart");
  recovered_->BootAll();
  BringBackLostStores();
  if (random.Chance(0.4)) {
    failure_ = recovered_->RunChecked(milliseconds(random.Between(0, 4000)), nullptr);
    if (failure_) return false;
    for (const StoreId store : recovered_->stores()) {
      if (random.Chance(0.6)) world_.Crash(NodeIdOf(store), DrawCrash(random));
    }
    recovered_->BootAll();
  }
  return CheckOnClient(patience, std::bind_front(&RecoveryDrill::CheckData, this));
}

bool RecoveryDrill::Rebuild(Duration patience) {
  const ClusterSite site = SiteOfRebuilding(cluster_, cluster_.site().founders);
  recovered_.emplace(world_, LaterShape(shape_), site, &cluster_);
  for (const StoreId store : site.machines) recovered_->WipeDisk(store);
  recovered_->BootAll();
  return CheckOnClient(
      patience, [this](ClientHost& host, Deadline deadline) { return backups_->Rebuild(host, *recovered_, deadline); });
}

bool RecoveryDrill::CheckOnClient(Duration patience, std::function<Result<LawReport>(ClientHost&, Deadline)> check) {
  recovered_->RunOnOperator("recovery checks", [this, patience, check = std::move(check)](ClientHost& host) {
    checked_ = check(host, host.DeadlineIn(patience));
  });
  const auto unchecked = [] { return std::string("the checks do not end"); };
  if (!Await([this] { return checked_.has_value(); }, 2 * patience, "serve", unchecked)) return false;
  const Result<LawReport>& checked = checked_.value();
  if (!checked.ok()) return Fail(ExitCode::kLiveness, "recovery-no-progress", "serve", checked.status().ToString());
  if (checked->verdict == LawReport::Verdict::kBroken) {
    return Fail(ExitCode::kSafety, checked->law, checked->kind, checked->words);
  }
  const auto unsettled = [this] { return Unsettled(); };
  return Await([&] { return unsettled().empty(); }, patience, "replicate", unsettled);
}

bool RecoveryDrill::Await(const std::function<bool()>& condition, Duration patience, const char* phase,
                          const std::function<std::string()>& complaint) {
  failure_ = recovered_->RunChecked(patience, condition);
  if (failure_ || condition()) return !failure_;
  return Fail(ExitCode::kLiveness, "recovery-no-progress", phase, complaint() + "\n" + world_.Describe());
}

bool RecoveryDrill::Fail(ExitCode code, std::string outcome, std::string symptom, std::string words) {
  failure_ = {.code = code, .outcome = std::move(outcome), .symptom = std::move(symptom), .words = std::move(words)};
  return false;
}

}  // namespace orrery::faults
