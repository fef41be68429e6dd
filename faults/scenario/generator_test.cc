#include "faults/scenario/generator.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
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
    CHECK((!run.workloads.empty() && run.workloads.size() <= 4));
    for (const WorkloadPlan& workload : run.workloads) CHECK(workload.options.keys <= 8);
    for (const std::string& name : IngredientsOf(pool, seed)) missing.erase(name);
  }
  // The first two apply only without a placement driver, and the third only with zones.
  CHECK(missing == std::set<std::string>{"readd_store", "replace_store", "zone_outage"});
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

TEST_CASE("Generator: the past draws from every kind of fault, and a failure can outlast the later steps") {
  Scenario pool = DensePool();
  pool.faults.clear();
  std::set<std::string_view> missing;
  for (const FaultInfo& fault : AllFaults()) missing.insert(fault.name);
  int outlasting = 0;
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    const Scenario run = Generate(pool, seed);
    for (const FaultPlan& fault : run.faults) {
      if (fault.times != 1) continue;
      missing.erase(FaultName(fault.kind));
      outlasting += LimitsOf(fault.kind).lasts && fault.start + fault.lasts.high > run.faults.back().start ? 1 : 0;
    }
  }
  CHECK(missing == std::set<std::string_view>{"readd_store", "replace_store", "zone_outage"});
  CHECK(outlasting > 500);
}

TEST_CASE("Generator: every workload has a fair chance, and most runs aim a fault at a moment") {
  const Scenario pool = DensePool();
  std::map<std::string, int> runs_with;
  std::set<Moment> moments;
  int aimed = 0;
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    const Scenario run = Generate(pool, seed);
    for (const WorkloadPlan& workload : run.workloads) {
      ++runs_with[workload.name];
      CHECK(std::ranges::count(run.workloads, workload.name, &WorkloadPlan::name) == 1);
      if (workload.name == "etcd") CHECK(run.tikv_dimension.empty());
    }
    const auto is_aimed = [](const FaultPlan& fault) { return fault.moment.has_value(); };
    aimed += std::ranges::any_of(run.faults, is_aimed) ? 1 : 0;
    for (const FaultPlan& fault : run.faults) {
      if (fault.moment) moments.insert(*fault.moment);
    }
  }
  for (const WorkloadInfo& workload : AllWorkloads()) CHECK(runs_with[std::string(workload.name)] >= 30);
  CHECK(runs_with["redis"] >= 150);
  CHECK(aimed > 600);
  CHECK(moments.size() == kMomentCount);
}

TEST_CASE("Generator: few runs have few clients, and some have a volley") {
  const Scenario pool = DensePool();
  int with_few_clients = 0;
  int with_volley = 0;
  const auto is_volley = [](const FaultPlan& fault) { return fault.times > 1 && fault.every <= milliseconds(10); };
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    const Scenario run = Generate(pool, seed);
    uint32_t clients = 0;
    for (const WorkloadPlan& workload : run.workloads) {
      clients += workload.options.clients;
    }
    with_few_clients += clients <= 3 ? 1 : 0;
    with_volley += std::ranges::any_of(run.faults, is_volley) ? 1 : 0;
  }
  CHECK((with_few_clients > 10 && with_few_clients < 100));
  CHECK((with_volley > 80 && with_volley < 170));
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
