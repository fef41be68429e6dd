#include "faults/scenario/run_plan.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "api/cluster_version.h"
#include "sim/sim_probes.h"

namespace orrery::faults {
namespace {

TEST_CASE("RunPlan: the seeds of everything draw every size, replica count, protocol, workload and fault") {
  const Result<Scenario> scenario = LoadScenario("everything", "workloads/scenarios");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  std::set<uint32_t> stores;
  std::set<uint32_t> replicas;
  std::set<Duration> retentions;
  std::set<bool> grpc;
  std::set<std::string_view> missing;
  for (const WorkloadInfo& workload : AllWorkloads()) missing.insert(workload.name);
  for (const FaultInfo& fault : AllFaults()) missing.insert(fault.name);
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    const RunPlan plan = DrawPlan(*scenario, {.seed = seed});
    REQUIRE_FALSE(plan.workloads.empty());
    stores.insert(plan.shape.stores + plan.shape.spares);
    replicas.insert(plan.shape.replicas());
    retentions.insert(plan.shape.driver.versions_kept);
    grpc.insert(plan.shape.tikv_clients);
    for (const WorkloadPlan& workload : plan.workloads) missing.erase(workload.name);
    for (const FaultPlan& fault : plan.faults) missing.erase(FaultName(fault.kind));
  }
  CHECK(stores == std::set<uint32_t>{1, 2, 3, 4, 5, 6, 7});
  CHECK(replicas == std::set<uint32_t>{1, 2, 3, 4, 5});
  CHECK(retentions.size() > 2);
  CHECK(grpc.size() == 2);
  // These two change the members of a cluster without a placement driver; remove_store and readd_replica stand for
  // them. The partial faults are in the pool of dense, which generator_test.cc checks. The scenario zones has
  // zone_outage.
  CHECK(missing ==
        std::set<std::string_view>{"drop_method", "drop_region", "readd_store", "replace_store", "zone_outage"});
}

TEST_CASE("RunPlan: half of the seeds join, also with encryption, and clusters start at every earlier version") {
  const Result<Scenario> scenario = LoadScenario("dense", "workloads/scenarios");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  int joined = 0;
  int encrypted = 0;
  std::set<uint32_t> versions;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    const ClusterShape shape = DrawPlan(*scenario, {.seed = seed}).shape;
    if (!shape.finalized) versions.insert(shape.founding.version);
    if (!shape.founding.by_joining) continue;
    CHECK(shape.stores <= kJoinedFoundersMax);
    ++joined;
    encrypted += shape.encrypted ? 1 : 0;
  }
  CHECK((joined > 120 && joined < 180));
  CHECK(encrypted > 15);
  CHECK(versions.size() == kClusterVersion - kFirstClusterVersion);
  CHECK(*versions.begin() == kFirstClusterVersion);
  CHECK(*versions.rbegin() == kClusterVersion - 1);
}

TEST_CASE("RunPlan: every seed has the replicas, the zones and the options of a deployment") {
  Result<Scenario> scenario = ParseScenario(
      "title = 'x'\n[cluster]\nstores = 5\nplacement = true\nreplicas = 5\nzones = ['a', 'b']\nconfig = 'c.toml'\n"
      "[[workload]]\nname = 'bank'",
      "s.toml");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  const std::string config = "cluster_id = 1\n[[store]]\nid = 1\naddress = 'a:1'\n[raft]\n";
  CHECK(SetConfig(*scenario, config + "tick_ms = 0", "c.toml").message().starts_with("c.toml:6: raft.tick_ms: "));
  REQUIRE(SetConfig(*scenario, config + "tick_ms = 77\n[limits]\nmemory_bytes = '1GiB'", "c.toml").ok());
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    const ClusterShape shape = DrawPlan(*scenario, {.seed = seed}).shape;
    CHECK(shape.replicas() == 5);
    CHECK(shape.driver.zones == std::vector<std::string>{"a", "b"});
    CHECK(shape.options_seed == 0);
    CHECK(shape.options.region.tick == milliseconds(77));
    CHECK(shape.options.region.raft.election_ticks == StoreOptions().region.raft.election_ticks);
    CHECK(shape.options.engine.block_cache_bytes == uint64_t{256} << 20);
  }
}

TEST_CASE("RunPlan: some seeds name short timeouts, failing calls and small sizes, unless buggify is off") {
  const Result<Scenario> scenario = LoadScenario("dense", "workloads/scenarios");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  const auto is_drawn = [](std::string_view site) {
    return site.starts_with("timeout.") || site.starts_with("error.") || site.starts_with("size.");
  };
  const auto names_none = [&](const RunPlan& plan) {
    return std::ranges::none_of(plan.choices.buggify_sites, [&](const auto& site) { return is_drawn(site.first); });
  };
  std::set<std::string, std::less<>> missing;
  for (const std::string_view site : sim::AllBuggifySites()) {
    if (is_drawn(site)) missing.emplace(site);
  }
  REQUIRE((missing.contains("timeout.server.merge") && missing.contains("error.region.propose")));
  int plain = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    const RunPlan plan = DrawPlan(*scenario, {.seed = seed});
    for (const auto& [site, is_active] : plan.choices.buggify_sites) missing.erase(site);
    plain += names_none(plan) ? 1 : 0;
    CHECK(names_none(DrawPlan(*scenario, {.seed = seed, .buggify_active = 0})));
  }
  CHECK(missing.empty());
  CHECK((plain > 20 && plain < 60));
}

}  // namespace
}  // namespace orrery::faults
