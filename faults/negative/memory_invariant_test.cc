// The invariant "memory-limit" fails for a store that does not ask its account, and holds for one that does.

#include <doctest/doctest.h>

#include <string>

#include "faults/inject/fault_executor.h"
#include "faults/inject/low_memory.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "sim/interpose/interpose.h"

namespace orrery::faults {
namespace {

/// The invariant that breaks while a client hoards at a sole store; empty if none does.
std::string VerdictOnHoarding(std::string_view how, bool obeys_limit) {
  sim::World world({.choices = {.seed = 1}});
  SimCluster cluster(world, {.stores = 1, .placement = true, .redis = true, .tikv_clients = true, .finalized = true});
  FaultExecutor executor(cluster, nullptr);
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  world.RunFor(seconds(2));
  FaultEntry fault;
  fault.id = "low_memory#1";
  fault.kind = FaultKind::kLowMemory;
  fault.targets = {NodeIdOf(StoreId(1))};
  fault.lasts = seconds(5);
  fault.amount = kExhaustedPercent + 1;
  fault.how = how;
  REQUIRE(executor.Execute(fault).ok());
  if (!obeys_limit) world.RuntimeOf(fault.targets[0]).process.memory().set_limit(0);
  world.RunUntil(
      [&] {
        cluster.AfterEvent();
        return !cluster.oracle().verdict().law.empty();
      },
      fault.lasts);
  CHECK((how == "alone" || world.SightingOf("faults.hoard.sent").count > 0));
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  return cluster.oracle().verdict().law;
}

TEST_CASE("Memory invariant: no way of hoarding takes a store beyond its limit") {
  for (const std::string_view how : FaultFieldsOf(FaultKind::kLowMemory).how) {
    INFO(std::string(how));
    CHECK(VerdictOnHoarding(how, true) == "");
  }
}

TEST_CASE("Memory invariant: a store that ignores its limit is reported") {
  const bool counts_heap = sim::SetPlacement(sim::Placement::kPlain, 0);
  for (const std::string_view how : FaultFieldsOf(FaultKind::kLowMemory).how) {
    INFO(std::string(how));
    const bool holds_much = how != "alone" && how != "crowd";
    CHECK(VerdictOnHoarding(how, false) == std::string(counts_heap && holds_much ? "memory-limit" : ""));
  }
}

}  // namespace
}  // namespace orrery::faults
