#include "server/health/machines.h"

#include <doctest/doctest.h>

#include <string>

namespace orrery {
namespace {

clusterpb::Activity& AddShard(ClusterFindings& findings, const std::string& address, uint32_t shard, uint32_t shards) {
  StoreFindings& store = findings.stores.emplace_back();
  store.overview = {.store = StoreId(findings.stores.size()), .address = address};
  store.process.emplace().mutable_fitness();
  store.process->set_uptime_ms(60'000);
  clusterpb::Activity& activity = *store.process->mutable_activity();
  activity.set_shard(shard);
  activity.set_shards(shards);
  return activity;
}

TEST_CASE("Machines: a first shard stands for the stores on its next ports, also for those that are down") {
  ClusterFindings findings;
  AddShard(findings, "db1:7700", 0, 3);
  AddShard(findings, "db2:7701", 1, 3);
  AddShard(findings, "db1:7701", 1, 3);
  AddShard(findings, "db1:7703", 0, 1);
  CHECK(WithItsShards(findings, StoreId(1)) == std::vector{StoreId(1), StoreId(3)});
  CHECK(WithItsShards(findings, StoreId(3)) == std::vector{StoreId(3)});
  CHECK(DiagnoseMachines(findings).at(0).text == "only 2 of the 3 shards of store 1 are part of the cluster");
  findings.stores.push_back({.overview = {.store = StoreId(5), .address = "db1:7702"}});
  CHECK(WithItsShards(findings, StoreId(1)) == std::vector{StoreId(1), StoreId(3), StoreId(5)});
  CHECK(DiagnoseMachines(findings).empty());
  findings.stores.back().reached = {StatusCode::kUnavailable, "refused"};
  findings.stores.front().process->mutable_activity()->set_shards(2);
  CHECK(DiagnoseMachines(findings).at(0).kind == "shard_not_served");
}

TEST_CASE("Machines: a full event loop is reported only beside idle cores that another shard could use") {
  const auto diagnose = [](uint32_t loop_percent, uint32_t idle_percent, uint32_t cores) {
    ClusterFindings findings;
    clusterpb::Activity& activity = AddShard(findings, "db1:7700", 0, 1);
    activity.set_loop_percent(loop_percent);
    activity.set_idle_core_percent(idle_percent);
    activity.set_cores(cores);
    return DiagnoseMachines(findings);
  };
  const Problem problem = diagnose(97, 650, 8).at(0);
  CHECK(problem.text == "the event loop of store 1 is 97 % busy, while 6.5 of its machine's 8 cores are idle");
  CHECK(problem.remedy.find("--shards") != std::string::npos);
  CHECK(problem.severity == Severity::kNotice);
  CHECK(diagnose(50, 650, 8).empty());
  CHECK(diagnose(97, 20, 8).empty());
  CHECK(diagnose(97, 650, 1).empty());
}

}  // namespace
}  // namespace orrery
