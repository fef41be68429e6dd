#include "faults/scenario/generator.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

namespace orrery::faults {
namespace {

Scenario DensePool() {
  Result<Scenario> pool = LoadScenario("dense", "workloads/scenarios");
  REQUIRE_MESSAGE(pool.ok(), pool.status().ToString());
  return *std::move(pool);
}

TEST_CASE("Generator: runs are small, and together they use the whole pool") {
  const Scenario pool = DensePool();
  std::set<std::string> missing;
  for (const WorkloadInfo& workload : AllWorkloads()) missing.emplace(workload.name);
  for (const FaultInfo& fault : AllFaults()) missing.emplace(fault.name);
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    const Scenario run = Generate(pool, seed);
    CHECK_FALSE(run.generation.has_value());
    CHECK((!run.workloads.empty() && run.workloads.size() <= 3));
    for (const WorkloadPlan& workload : run.workloads) CHECK(workload.options.keys <= 8);
    for (const std::string& name : IngredientsOf(pool, seed)) missing.erase(name);
  }
  // These two apply only without a placement driver.
  CHECK(missing == std::set<std::string>{"readd_store", "replace_store"});
}

TEST_CASE(
    "Generator: the past comes first, one action at a time, and some runs have a fault that outlasts every timeout") {
  const Scenario pool = DensePool();
  int with_past = 0;
  int with_long_fault = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    const Scenario run = Generate(pool, seed);
    Duration past_ends{0};
    for (const FaultPlan& fault : run.faults) {
      CHECK(fault.start >= past_ends);
      if (fault.times != 1) continue;
      if (fault.lasts.low < run.safety) {
        past_ends = fault.start + 2 * fault.every;
        continue;
      }
      ++with_long_fault;
      CHECK(run.safety - fault.start > run.workloads.front().options.operation_timeout);
    }
    with_past += past_ends > Duration(0) ? 1 : 0;
  }
  CHECK(with_past > 100);
  CHECK((with_long_fault > 10 && with_long_fault < 50));
}

TEST_CASE("Generator: what cannot be generated is refused") {
  const auto error = [](std::string_view text) {
    return std::string(ParseScenario(text, "s.toml").status().message());
  };
  CHECK(error("title = \"x\"\n[generate]\n") == "s.toml:2: generate.from: generated runs need cluster.placement");
  CHECK(error("title = \"x\"\n[cluster]\nplacement = true\n[generate]\nworkloads = 0")
            .starts_with("s.toml:5: generate.workloads"));
}

}  // namespace
}  // namespace orrery::faults
