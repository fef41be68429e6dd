// The invariants of maintenance fail for a wrong permission to stop, and for a store that leaves while another may
// stop.

#include "faults/invariants/maintenance_invariant.h"

#include <doctest/doctest.h>

#include <string>

#include "faults/inject/fault_executor.h"
#include "faults/invariants/stop_permit_invariant.h"
#include "faults/scenario/knobs.h"
#include "server/health/diagnosis.h"
#include "server/store/store_fitness.h"
#include "storage/damage_record.h"

namespace orrery::faults {
namespace {

Electorate VotersOn(std::initializer_list<uint64_t> stores) {
  Electorate electorate;
  for (const uint64_t store : stores) electorate.members.emplace(store);
  electorate.halves = {electorate.members};
  return electorate;
}

TEST_CASE("Maintenance invariant: only a region that needs one of the two stores is judged") {
  const auto may_leave = [](uint64_t store, const Electorate& before, const Electorate& now) {
    MaintenanceInvariant invariant;
    invariant.OnAllowedToStop(StoreId(2), {{kPdRegion, before}});
    return invariant.CheckLeaving(StoreId(store), {{kPdRegion, now}}).empty();
  };
  const Electorate three = VotersOn({1, 2, 3});
  const Electorate five = VotersOn({1, 2, 3, 4, 5});
  CHECK_FALSE(may_leave(3, three, three));
  CHECK(may_leave(2, three, three));
  CHECK(may_leave(4, three, three));
  CHECK(may_leave(3, five, five));
  CHECK(may_leave(3, VotersOn({1, 3, 4}), three));
}

TEST_CASE("Stop permit: only a voter that was absent throughout the survey is missed") {
  const auto may_stop = [](uint64_t store, const TrueVoters& before, const TrueVoters& after) {
    return CheckStopPermit(StoreId(store), {{kPdRegion, before}}, {{kPdRegion, after}}).empty();
  };
  const TrueVoters whole{.electorate = VotersOn({1, 2, 3})};
  const TrueVoters without_3{.electorate = whole.electorate, .absent = {{StoreId(3), 1}}};
  const TrueVoters five{.electorate = VotersOn({1, 2, 3, 4, 5}), .absent = without_3.absent};
  const TrueVoters two{.electorate = VotersOn({1, 2})};
  CHECK(may_stop(2, whole, whole));
  CHECK_FALSE(may_stop(2, without_3, without_3));
  CHECK_FALSE(may_stop(2, two, two));
  CHECK(may_stop(3, without_3, without_3));
  CHECK(may_stop(4, without_3, without_3));
  CHECK(may_stop(2, five, five));
  CHECK(may_stop(2, whole, without_3));
  CHECK(may_stop(2, without_3, whole));
  CHECK(may_stop(2, without_3, {.electorate = whole.electorate, .absent = {{StoreId(3), 2}}}));
  CHECK(may_stop(2, five, without_3));
}

TEST_CASE("Stop permit: a permission that the true state does not allow is reported when it is given") {
  const auto verdict = [](bool hides_a_voter) {
    sim::WorldOptions options;
    options.choices.calm.fill(true);
    sim::World world(options);
    SimCluster cluster(world, {.placement = true, .options = DrawStoreOptions(Random(1), false)});
    FaultExecutor executor(cluster, nullptr);
    cluster.Initialise();
    REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
    world.RunFor(seconds(5));
    if (hides_a_voter) {
      // The oracle learns of a region that counts on a disk which store 3 does not have. No store reports that.
      Region region = cluster.oracle().region_laws().regions().at(kFirstRawRegion);
      ++region.epoch.conf_version;
      for (RegionMember& member : region.members) {
        if (member.life.store == StoreId(3)) member.life.incarnation = Incarnation(1);
      }
      cluster.oracle().ObserverOf(StoreId(3))->OnRegion(region, PeerId(9));
    }
    FaultEntry fault;
    fault.id = "maintenance#1";
    fault.kind = FaultKind::kMaintenance;
    fault.targets = {NodeId(2)};
    fault.lasts = seconds(30);
    REQUIRE(executor.Execute(fault).ok());
    world.RunFor(seconds(3));
    CHECK(world.SightingOf("faults.promise.stop_permit").count == 1);
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
    return cluster.oracle().verdict().law;
  };
  CHECK(verdict(false) == "");
  CHECK(verdict(true) == "stop-keeps-majority");
}

TEST_CASE("Can-stop: it does not agree if the placement driver's leader has failed during the survey") {
  // Stores 1 to 3 form the placement driver, and store 4 has the only region.
  ClusterFindings findings{.has_pd = true, .pd_leader = StoreId(1), .regions = {RegionOverview()}};
  for (uint64_t id = 1; id <= 4; ++id) {
    findings.stores.push_back({.overview = {.store = StoreId(id)}, .process = clusterpb::ProcessInfo()});
    findings.stores.back().process->mutable_fitness();
  }
  const auto lead = [&](size_t index, std::initializer_list<uint64_t> voters) {
    clusterpb::ReplicaSet& set = *findings.stores.at(index).process->mutable_activity()->add_replica_sets();
    set.set_regions(1);
    set.set_led(true);
    set.set_placement_driver(index == 0);
    for (const uint64_t voter : voters) set.add_voters()->set_store(voter);
  };
  lead(0, {1, 2, 3});
  lead(3, {4});
  CHECK(ObstaclesToStopping(findings, StoreId(2)).empty());
  findings.stores.front().reached = Status(StatusCode::kUnavailable, "it is down");
  findings.stores.front().process.reset();
  CHECK_FALSE(ObstaclesToStopping(findings, StoreId(2)).empty());
}

TEST_CASE("Can-stop: a region that the placement driver does not list yet hides none without a leader") {
  ClusterFindings findings{.has_pd = true, .pd_leader = StoreId(3), .regions = {RegionOverview(), RegionOverview()}};
  for (uint64_t id = 1; id <= 3; ++id) {
    findings.stores.push_back({.overview = {.store = StoreId(id)}, .process = clusterpb::ProcessInfo()});
    findings.stores.back().process->mutable_fitness();
  }
  const auto report = [&](uint64_t store, std::initializer_list<uint64_t> voters) -> clusterpb::ReplicaSet& {
    clusterpb::ReplicaSet& set = *findings.stores.at(store - 1).process->mutable_activity()->add_replica_sets();
    set.set_regions(1);
    for (const uint64_t voter : voters) set.add_voters()->set_store(voter);
    return set;
  };
  clusterpb::ReplicaSet& driver = report(3, {1, 2, 3});
  driver.set_led(true);
  driver.set_placement_driver(true);
  for (const uint64_t leader : {1, 3}) report(leader, {1, 2, 3}).set_led(true);
  SUBCASE("its voters say that it has no leader") {
    report(1, {1, 2}).set_first_region(7);
    CHECK(ObstaclesToStopping(findings, StoreId(2)).empty());  // That may be a replica which was removed.
    report(2, {1, 2}).set_first_region(7);
    CHECK_FALSE(ObstaclesToStopping(findings, StoreId(2)).empty());
  }
  SUBCASE("its leader has died, and no follower has noticed") {
    findings.stores.push_back({.overview = {.store = StoreId(4)}, .reached = Status(StatusCode::kUnavailable, "down")});
    Region& hidden = findings.regions.front().region;
    hidden.id = RegionId(7);
    for (const uint64_t store : {1, 2, 4}) hidden.members.push_back({.life = {.store = StoreId(store)}});
    const std::vector<std::string> obstacles = ObstaclesToStopping(findings, StoreId(2));
    REQUIRE(obstacles.size() == 1);
    CHECK(obstacles.front().starts_with("region 7 would keep 1 of 3 voters"));
    CHECK(ObstaclesToStopping(findings, StoreId(3)).empty());
  }
}

/// Store 3 restarts with recorded damage while store 2 may stop. Unless `is_known`, no store hears of the maintenance.
std::string VerdictOnRepairInMaintenance(bool is_known) {
  sim::WorldOptions options;
  options.choices.calm.fill(true);
  sim::World world(options);
  ClusterShape shape{.placement = true, .options = DrawStoreOptions(Random(1), false)};
  shape.options.rebuild_damaged = true;
  shape.options.scrub_interval = hours(1);  // Without a scrub, the operator would replace the disk.
  SimCluster cluster(world, shape);
  FaultExecutor executor(cluster, nullptr);
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  world.RunFor(seconds(5));
  if (is_known) {
    FaultEntry fault;
    fault.id = "maintenance#1";
    fault.kind = FaultKind::kMaintenance;
    fault.targets = {NodeId(2)};
    fault.lasts = seconds(30);
    REQUIRE(executor.Execute(fault).ok());
    world.RunFor(seconds(3));
  } else {
    REQUIRE(world.DiskOf(NodeId(2)).WriteFileDurably(kMaintenanceFile, "").ok());
    cluster.maintenance().OnAllowedToStop(StoreId(2), cluster.Electorates());
  }
  REQUIRE(cluster.maintenance().allowed() == StoreId(2));
  cluster.MarkRotten(StoreId(3));
  REQUIRE(WriteDamage(world.DiskOf(NodeId(3)), "a bad block").ok());
  world.Restart(NodeId(3), sim::CrashKind::kProcessKill);
  world.RunUntil([&] { return world.SightingOf("faults.store.rebuilds_itself").count > 0; }, seconds(60));
  CHECK(world.SightingOf("faults.store.rebuilds_itself").count == 1);
  CHECK(world.SightingOf("faults.operator.stopped_for_maintenance").count == (is_known ? 1 : 0));
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  return cluster.oracle().verdict().law;
}

TEST_CASE("Maintenance invariant: a store that gives up its data while another one may stop is reported") {
  CHECK(VerdictOnRepairInMaintenance(true) == "");
  CHECK(VerdictOnRepairInMaintenance(false) == "repair-keeps-majority");
}

}  // namespace
}  // namespace orrery::faults
