// The invariant "slow-leader" fails for stores that do not compare themselves, and holds for those that do.

#include <doctest/doctest.h>

#include <string>

#include "faults/inject/fault_executor.h"

namespace orrery::faults {
namespace {

std::string VerdictOnSlowLeader(std::string_view how, Duration slow_store) {
  sim::WorldOptions options;
  options.choices.calm.fill(true);
  sim::World world(options);
  ClusterShape shape{.placement = true, .options = {}};
  shape.options.slow_store = slow_store;
  if (how == "flapping") shape.options.region.raft.election_ticks *= 4;  // Else an election ends its leadership.
  SimCluster cluster(world, shape);
  FaultExecutor executor(cluster, nullptr);
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  world.RunFor(seconds(5));
  FaultEntry fault;
  fault.id = "slow_store#1";
  fault.kind = FaultKind::kSlowStore;
  fault.targets = {NodeIdOf(cluster.oracle().LeaderOf(kPdRegion))};
  fault.lasts = seconds(40);
  fault.how = how;
  REQUIRE(executor.Execute(fault).ok());
  world.RunUntil(
      [&] {
        cluster.AfterEvent();
        return !cluster.oracle().verdict().law.empty();
      },
      fault.lasts);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  return cluster.oracle().verdict().law;
}

TEST_CASE("Slow store invariant: a slow store that keeps leading is reported") {
  for (const std::string_view how : FaultFieldsOf(FaultKind::kSlowStore).how) {
    INFO(std::string(how));
    CHECK(VerdictOnSlowLeader(how, StoreOptions().slow_store) == "");
    CHECK(VerdictOnSlowLeader(how, Duration::zero()) == "slow-leader");
  }
}

}  // namespace
}  // namespace orrery::faults
