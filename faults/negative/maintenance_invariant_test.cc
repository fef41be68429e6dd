// The invariant "repair-keeps-majority" fails for a store that leaves while another one may stop.

#include "faults/invariants/maintenance_invariant.h"

#include <doctest/doctest.h>

#include <string>

#include "faults/inject/fault_executor.h"
#include "faults/scenario/knobs.h"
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
