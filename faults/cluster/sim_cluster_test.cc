#include "faults/cluster/sim_cluster.h"

#include <doctest/doctest.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "faults/inject/fault_executor.h"
#include "faults/inject/fault_resolver.h"
#include "faults/scenario/knobs.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "sim/disk/sim_disk.h"
#include "sim/world.h"
#include "storage/damage_record.h"

namespace orrery::faults {
namespace {

using StartStep = StartSequence::Step;

/// The step that follows a store's exit. `before` and `after` are the files of its directory.
StartStep StepAfterExit(bool joins, StatusCode exit, const std::set<std::string>& before = {},
                        const std::set<std::string>& after = {}, bool opens = false, bool is_stopped = false) {
  StartSequence sequence(joins);
  if (joins) {
    REQUIRE(sequence.TakeStep() == StartStep::kFindPlace);
    sequence.OnPlaceFound();
  }
  REQUIRE(sequence.TakeStep() == StartStep::kRunStore);
  StoreConfig config;
  config.placement.members = {StoreId(1)};
  const std::set<std::string>* files = &before;
  sequence.BeforeStore(config, [&files](const char* name) { return files->contains(name); });
  if (opens) REQUIRE(config.on_directory_open().ok());
  files = &after;
  sequence.AfterStore(Status(exit, "why"), is_stopped);
  const StartStep step = sequence.TakeStep();
  CHECK(sequence.refusal().code() == (step == StartStep::kFindPlace ? exit : StatusCode::kOk));
  const StartStep first = joins ? StartStep::kFindPlace : StartStep::kRunStore;
  CHECK(sequence.TakeStep() == (step == StartStep::kPause ? first : StartStep::kEnd));
  return step;
}

TEST_CASE("StartSequence: a store joins again after a refusal, and restarts only over damage that is news") {
  for (const StatusCode refusal : {StatusCode::kConflict, StatusCode::kAlreadyExists}) {
    CHECK(StepAfterExit(true, refusal) == StartStep::kFindPlace);
    CHECK(StepAfterExit(false, refusal) == StartStep::kEnd);
    CHECK(StepAfterExit(true, refusal, {}, {}, true, true) == StartStep::kEnd);
  }
  const StatusCode damage = StatusCode::kCorruption;
  for (const bool joins : {false, true}) {
    CHECK(StepAfterExit(joins, StatusCode::kIoError, {}, {kDamageFile}) == StartStep::kEnd);
    CHECK(StepAfterExit(joins, damage) == StartStep::kEnd);
    CHECK(StepAfterExit(joins, damage, {}, {kDamageFile}) == StartStep::kPause);
    CHECK(StepAfterExit(joins, damage, {}, {kDamageFile}, true, true) == StartStep::kEnd);
    CHECK(StepAfterExit(joins, damage, {kDamageFile}, {kDamageFile}) == StartStep::kEnd);
    CHECK(StepAfterExit(joins, damage, {kDamageFile}, {kDamageFile}, true) == StartStep::kPause);
    CHECK(StepAfterExit(joins, damage, {kDamageFile}, {kDamageFile, kOpenQuarantine}) == StartStep::kPause);
  }
}

TEST_CASE("SimCluster: an encrypted cluster is founded by joining, and a lost disk rejoins under its id") {
  sim::World world({.choices = {.seed = 2}});
  SimCluster cluster(world, {.spares = 2,
                             .placement = true,
                             .founding = {.by_joining = true},
                             .options = DrawStoreOptions(Random(2), false),
                             .encrypted = true,
                             .finalized = true});
  const auto settles = [&] {
    const auto is_settled = [&] {
      return cluster.initialised() && cluster.Whole() && cluster.Misplaced().empty() &&
             cluster.oracle().region_laws().Gap().empty();
    };
    return !cluster.RunChecked(seconds(120), is_settled) && is_settled();
  };
  cluster.Initialise();
  REQUIRE(settles());
  CHECK(cluster.machines().cluster() != SimCluster::Id());
  CHECK(world.SightingOf("server.join.adopted").count == 3);
  CHECK(world.SightingOf("server.join.new_id").count == 2);
  const StoreId second(2);
  cluster.LoseDisk(second);
  REQUIRE(settles());
  CHECK(world.SightingOf("server.join.id_taken_over").count == 1);
  CHECK(cluster.machines().JoinedAs(second) == second);

  // The directory of another store is mounted.
  for (const NodeId node : {NodeId(1), NodeId(2)}) world.Crash(node, sim::CrashKind::kProcessKill);
  cluster.machines().PutBack(second, cluster.machines().CopyDisk(StoreId(1)));
  cluster.EnsureUp(second);
  CHECK(cluster.RunChecked(seconds(10), nullptr).value_or(Failure()).outcome == "joining-keeps-place");
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("SimCluster: a store that lacks another's address hears of it with its next report") {
  sim::World world({.choices = {.seed = 2}});
  SimCluster cluster(world, {.spares = 1, .placement = true, .options = DrawStoreOptions(Random(2), false)});
  cluster.Initialise();
  REQUIRE_FALSE(cluster.RunChecked(seconds(5), nullptr));
  CHECK(cluster.StoresKnowEachOther());
  world.RunInNode(NodeId(1), [](Runtime& runtime) { runtime.addresses.Remove(NodeId(4)); });
  CHECK_FALSE(cluster.StoresKnowEachOther());
  REQUIRE_FALSE(cluster.RunChecked(seconds(2), nullptr));
  CHECK(cluster.StoresKnowEachOther());
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("SimCluster: a joined store that registered, but could not note it, starts again beside an old store") {
  sim::World world({.choices = {.seed = 2}});
  StoreId old;
  const auto make_one_old = [&old](StoreConfig& config) {
    if (config.store == old) config.version_max = kFirstClusterVersion;
  };
  SimCluster cluster(world, {.spares = 1,
                             .placement = true,
                             .founding = {.by_joining = true, .version = kFirstClusterVersion},
                             .options = DrawStoreOptions(Random(2), false),
                             .configure = make_one_old});
  const StoreId joiner(4);
  cluster.Initialise();
  REQUIRE_FALSE(cluster.RunChecked(seconds(30), nullptr));
  REQUIRE(cluster.machines().JoinedAs(joiner) == joiner);
  old = StoreId(2);
  for (const StoreId store : {old, joiner}) world.Crash(NodeIdOf(store), sim::CrashKind::kProcessKill);
  cluster.EnsureUp(old);
  sim::SimDisk& disk = world.DiskOf(NodeIdOf(joiner));
  disk.Boot();
  joining::Place place{.known = ReadKnownCluster(disk).value().value()};
  place.SetAddress(joiner, "");
  REQUIRE(WriteKnownCluster(disk, place.known).ok());
  disk.KillProcess();
  cluster.EnsureUp(joiner);
  CHECK_FALSE(cluster.RunChecked(seconds(40), nullptr));
  CHECK(world.SightingOf("server.join.store_still_needed").count > 0);
  CHECK(world.SightingOf("server.join.had_registered").count == 1);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("SimCluster: a store whose program is too old for the cluster keeps its directory") {
  for (const bool has_predecessor : {false, true}) {
    CAPTURE(has_predecessor);
    sim::World world({.choices = {.seed = 2}});
    const StoreId joiner(4);
    bool is_old = false;
    const auto make_old = [&](StoreConfig& config) {
      if (config.store == joiner && is_old) config.version_max = kClusterVersion - 1;
    };
    SimCluster cluster(world, {.spares = 1,
                               .placement = true,
                               .founding = {.by_joining = true},
                               .options = DrawStoreOptions(Random(2), false),
                               .finalized = true,
                               .restarts_stores = false,
                               .configure = make_old});
    cluster.ExpectExit(joiner, StatusCode::kConflict);
    cluster.Initialise();
    if (has_predecessor) REQUIRE_FALSE(cluster.RunChecked(seconds(30), nullptr));
    world.Crash(NodeIdOf(joiner), sim::CrashKind::kProcessKill);
    cluster.WipeDisk(joiner);
    REQUIRE_FALSE(cluster.RunChecked(seconds(30), nullptr));
    is_old = true;
    cluster.EnsureUp(joiner);
    REQUIRE_FALSE(cluster.RunChecked(seconds(30), nullptr));
    REQUIRE_FALSE(world.IsUp(NodeIdOf(joiner)));
    // A directory that was created from a cluster file is not provisional.
    sim::SimDisk& disk = world.DiskOf(NodeIdOf(joiner));
    disk.Boot();
    joining::Place place{.known = ReadKnownCluster(disk).value().value()};
    place.SetAddress(joiner, cluster.machines().AdvertisedBy(joiner));
    REQUIRE(WriteKnownCluster(disk, place.known).ok());
    disk.KillProcess();
    cluster.EnsureUp(joiner);
    CHECK_FALSE(cluster.RunChecked(seconds(30), nullptr));
    CHECK_FALSE(world.IsUp(NodeIdOf(joiner)));
    CHECK(world.SightingOf("server.join.began_anew").count == 0);
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }
}

TEST_CASE(
    "SimCluster: a store that is hit again while it is replaced is damaged when it has arrived, and replaced again") {
  sim::World world({.choices = {.seed = 7}});
  SimCluster cluster(world, ClusterShape{.stores = 3, .options = DrawStoreOptions(Random(7), false)});
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  const StoreId first(1);
  const StoreId second(2);

  cluster.LoseDisk(first);
  CHECK_FALSE(cluster.MayDamage(second));
  REQUIRE(cluster.MayDamage(first));
  cluster.MarkDamaged(first);  // A bit of its new disk, say, that nobody reads for now.
  REQUIRE(world.RunUntil([&] { return cluster.replaced() == 1; }, seconds(120)) == sim::RunOutcome::kConditionMet);
  CHECK(cluster.damaged().contains(first));
  CHECK_FALSE(cluster.MayDamage(second));

  // It loses that disk too and is replaced once more; nothing is left of the damage then.
  const auto whole = [&] { return cluster.replaced() == 2 && cluster.Whole(); };
  REQUIRE(world.RunUntil(whole, seconds(120)) == sim::RunOutcome::kConditionMet);
  CHECK(cluster.MayDamage(second));
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("SimCluster: it says what stands still") {
  sim::World world({.choices = {.seed = 5}});
  SimCluster cluster(world, ClusterShape{.stores = 3, .options = DrawStoreOptions(Random(5), false)});
  CHECK(cluster.Standstill(Duration(0)) == "no-leader");
  cluster.Initialise();
  const ClusterOracle& oracle = cluster.oracle();
  REQUIRE(world.RunUntil([&] { return cluster.initialised() && oracle.leader().valid(); }, seconds(60)) ==
          sim::RunOutcome::kConditionMet);
  world.RunFor(seconds(3));
  CHECK(cluster.Standstill(seconds(1)) == "clients");

  const StoreId leader = oracle.leader();
  const StoreId asleep(leader == StoreId(1) ? 2 : 1);
  const StoreId next(6 - leader.value() - asleep.value());
  FaultExecutor executor(cluster, nullptr);
  REQUIRE(
      executor
          .Execute({.id = "pause#1", .kind = FaultKind::kPause, .lasts = seconds(60), .targets = {NodeIdOf(asleep)}})
          .ok());
  cluster.AskToTransfer(next);
  world.RunFor(seconds(10));
  CHECK(oracle.leader() == next);
  CHECK(cluster.Standstill(seconds(1)) == "member-behind");

  cluster.HoldDown(asleep, true);
  world.Crash(NodeIdOf(asleep), sim::CrashKind::kProcessKill);
  CHECK(cluster.Standstill(seconds(1)) == "store-down");
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("SimCluster: a sole voter is replaced by a spare store, and the other way round") {
  sim::World world({.choices = {.seed = 3}});
  SimCluster cluster(world, ClusterShape{.stores = 1, .spares = 1, .options = DrawStoreOptions(Random(3), false)});
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  const StoreId first(1);
  const StoreId second(2);
  cluster.AskToReplace(first, second);
  const auto replaced = [&](uint64_t times) {
    return world.RunUntil([&] { return cluster.replaced() == times && cluster.Whole(); }, seconds(60)) ==
           sim::RunOutcome::kConditionMet;
  };
  REQUIRE(replaced(1));
  CHECK(cluster.members() == std::set<StoreId>{second});
  world.RunFor(seconds(2));  // The first one comes back as a new store.
  cluster.AskToReplace(second, first);
  REQUIRE(replaced(2));
  CHECK(cluster.members() == std::set<StoreId>{first});
  CHECK(cluster.oracle().leader() == first);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("SimCluster: of two members one leaves and returns, and between these changes the other restarts") {
  sim::World world({.choices = {.seed = 4}});
  SimCluster cluster(world, ClusterShape{.stores = 2, .options = DrawStoreOptions(Random(4), false)});
  cluster.Initialise();
  const ClusterOracle& oracle = cluster.oracle();
  REQUIRE(world.RunUntil([&] { return cluster.initialised() && oracle.leader().valid(); }, seconds(60)) ==
          sim::RunOutcome::kConditionMet);
  const StoreId leaves(oracle.leader() == StoreId(1) ? 2 : 1);
  cluster.AskToReadd(leaves);
  const auto between = [&] { return oracle.SeenOf(Moment::kBetween).count == 1; };
  REQUIRE(world.RunUntil(between, seconds(60)) == sim::RunOutcome::kConditionMet);
  CHECK(oracle.SeenOf(Moment::kBetween).where == oracle.leader());
  CHECK(oracle.leader() != leaves);
  world.Restart(NodeIdOf(oracle.leader()), sim::CrashKind::kPowerLoss);
  REQUIRE(world.RunUntil([&] { return cluster.Whole(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  CHECK(world.SightingOf("faults.operator.restart_between_changes").count == 1);
  CHECK(oracle.verdict().verdict == LawReport::Verdict::kHolds);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("Healing: a late job ends, whether it waits already or has not come yet") {
  for (const bool waits_already : {false, true}) {
    CAPTURE(waits_already);
    sim::World world({.choices = {.seed = 5}});
    SimCluster cluster(world, ClusterShape{.stores = 3, .options = DrawStoreOptions(Random(5), false)});
    const ClusterOracle& oracle = cluster.oracle();
    cluster.Initialise();
    REQUIRE(world.RunUntil([&] { return cluster.initialised() && oracle.leader().valid(); }, seconds(60)) ==
            sim::RunOutcome::kConditionMet);
    world.RunFor(seconds(3));
    FaultExecutor executor(cluster, nullptr);
    for (const StoreId store : cluster.stores()) {
      for (const char* lane : {"commit", "read", "background"}) {
        const FaultEntry late{.id = "late_job#1",
                              .kind = FaultKind::kLateJob,
                              .lasts = hours(1),
                              .targets = {NodeIdOf(store)},
                              .how = lane};
        REQUIRE(executor.Execute(late).ok());
      }
    }
    // An election needs the commit lanes of both stores that are left.
    const StoreId deposed = oracle.leader();
    const auto has_new_leader = [&] { return oracle.leader().valid() && oracle.leader() != deposed; };
    const FaultEntry pause{
        .id = "pause#1", .kind = FaultKind::kPause, .lasts = hours(1), .targets = {NodeIdOf(deposed)}};
    if (waits_already) {
      REQUIRE(executor.Execute(pause).ok());
      REQUIRE(world.RunUntil(has_new_leader, seconds(15)) == sim::RunOutcome::kTimeLimit);
    }

    executor.StopAndHeal();
    executor.Freeze({pause});
    for (const StoreId store : cluster.stores()) CHECK_FALSE(world.HasDelayedJob(NodeIdOf(store)));
    CHECK(world.RunUntil(has_new_leader, seconds(15)) == sim::RunOutcome::kConditionMet);
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }
}

TEST_CASE("Healing: the timer of a healed pause does not end the pause of the frozen phase") {
  sim::World world({.choices = {.seed = 5}});
  SimCluster cluster(world, ClusterShape{.stores = 3, .options = DrawStoreOptions(Random(5), false)});
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  const NodeId paused(1);
  FaultExecutor executor(cluster, nullptr);
  REQUIRE(
      executor.Execute({.id = "pause#1", .kind = FaultKind::kPause, .lasts = seconds(1), .targets = {paused}}).ok());
  executor.StopAndHeal();
  executor.Freeze({{.id = "frozen#1", .kind = FaultKind::kPause, .lasts = seconds(3), .targets = {paused}}});
  world.RunFor(seconds(2));
  CHECK(world.IsPaused(paused));
  world.RunFor(seconds(2));
  CHECK_FALSE(world.IsPaused(paused));
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("Fading leader: followers lose it one after the other, and the last restarts when it does") {
  sim::World world({.choices = {.seed = 11}});
  SimCluster cluster(world, ClusterShape{.stores = 5, .options = DrawStoreOptions(Random(11), false)});
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised() && cluster.oracle().leader().valid(); }, seconds(60)) ==
          sim::RunOutcome::kConditionMet);
  const FaultResolver resolver(cluster);
  const std::optional<FaultEntry> fault = resolver.Resolve(FaultKind::kFadingLeader, Random(5), seconds(4));
  REQUIRE(fault);
  CHECK(fault->targets == std::vector<NodeId>{NodeIdOf(cluster.oracle().leader())});
  REQUIRE(fault->steps.size() == 3);  // With the two that still hear it the leader has a quorum, until the last one.
  std::set<StoreId> losers;
  for (const FaultStep& step : fault->steps) {
    losers.insert(step.store);
    CHECK(NodeIdOf(step.store) != fault->targets[0]);
    CHECK(step.after <= fault->steps.back().after);
    CHECK(step.until == seconds(4));
  }
  CHECK(losers.size() == 3);
  CHECK(fault->others == std::vector<NodeId>{NodeIdOf(fault->steps.back().store)});

  FaultExecutor executor(cluster, nullptr);
  const uint64_t restarts = world.FaultCount(sim::WorldFault::kRestart);
  REQUIRE(executor.Execute(*fault).ok());
  world.RunFor(fault->steps.back().after - Duration(1));
  CHECK(world.FaultCount(sim::WorldFault::kRestart) == restarts);
  world.RunFor(milliseconds(500));
  CHECK(world.FaultCount(sim::WorldFault::kRestart) == restarts + 1);
  const auto whole = [&] { return cluster.Whole(); };
  CHECK(world.RunUntil(whole, seconds(60)) == sim::RunOutcome::kConditionMet);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("Snapshot: a leader that cannot read its own state stops, and leads no more") {
  StoreOptions options = DrawStoreOptions(Random(3), false);
  options.region.log_entries_max = 20;
  options.region.log_entries_min = 0;
  options.region.consistency_check_ticks = 1'000'000;  // Nobody else reads the damage first.
  options.engine.write_buffer_bytes = uint64_t{16} << 10;
  options.engine.block_cache_bytes = 0;
  options.engine.level0_compaction_files = 64;
  options.engine.level0_stop_files = 256;
  sim::World world({.choices = {.seed = 3}});
  SimCluster cluster(world, ClusterShape{.stores = 3, .options = options});
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised() && cluster.oracle().leader().valid(); }, seconds(60)) ==
          sim::RunOutcome::kConditionMet);
  const StoreId leader = cluster.oracle().leader();
  const StoreId behind(leader == StoreId(1) ? 2 : 1);
  world.Crash(NodeIdOf(behind), sim::CrashKind::kProcessKill);
  cluster.HoldDown(behind, true);
  bool written = false;
  cluster.RunOnOperator({"writes", 0}, [&](ClientHost& host) {
    for (int i = 0; i < 200; ++i) {
      const Deadline deadline = Deadline::After(host.runtime().clock.Now(), seconds(10));
      CHECK(host.kv().Put("key" + std::to_string(i), Bytes(500, 'v'), deadline).ok());
    }
    written = true;
  });
  REQUIRE(world.RunUntil([&] { return written; }, seconds(60)) == sim::RunOutcome::kConditionMet);
  world.RunFor(seconds(2));  // What the other lacks is no longer in the log.
  REQUIRE(cluster.oracle().leader() == leader);

  cluster.MarkDamaged(leader);
  for (uint64_t i = 0; i < 40; ++i) {
    const auto where = sim::SimDisk::RotWhere::kAnywhere;
    REQUIRE(world.DiskOf(NodeIdOf(leader)).FlipBit(sim::PathClass::kTable, where, Random(i)));
  }
  const uint64_t sent = cluster.oracle().SeenOf(Moment::kSend).count;
  cluster.HoldDown(behind, false);
  cluster.EnsureUp(behind);
  CHECK(world.RunUntil([&] { return !world.IsUp(NodeIdOf(leader)); }, seconds(20)) == sim::RunOutcome::kConditionMet);
  CHECK(cluster.oracle().SeenOf(Moment::kSend).count > sent);
  CHECK(cluster.unexplained_exit().empty());
  const auto whole = [&] { return cluster.Whole() && cluster.replaced() == 1; };
  CHECK(world.RunUntil(whole, seconds(120)) == sim::RunOutcome::kConditionMet);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

}  // namespace
}  // namespace orrery::faults
