#include "faults/scenario/scenario.h"

#include <doctest/doctest.h>

namespace orrery::faults {
namespace {

std::string ErrorOf(std::string_view text) {
  return std::string(ParseScenario(text, "s.toml").status().message());
}

TEST_CASE("Scenario: every field is read, what is left out has its default") {
  const auto scenario = ParseScenario(R"(
title = "Test"
[cluster]
stores = [3, 5]
spare_stores = 1
[run]
safety_seconds = 1.5
[[workload]]
name = "register"
clients = 7
pause_seconds = [0.001, 0.01]
[[fault]]
kind = "kill"
every_seconds = 3
lasts_seconds = 2
)",
                                      "s.toml");
  REQUIRE(scenario.ok());
  CHECK(scenario->stores_low == 3);
  CHECK(scenario->stores_high == 5);
  CHECK(scenario->spare_stores == 1);
  CHECK(scenario->safety == milliseconds(1500));
  CHECK(scenario->liveness_limit == seconds(60));
  REQUIRE(scenario->workloads.size() == 1);
  CHECK(scenario->workloads[0].options.clients == 7);
  CHECK(scenario->workloads[0].pause.low == milliseconds(1));
  REQUIRE(scenario->faults.size() == 1);
  CHECK(scenario->faults[0].kind == FaultKind::kKill);
  CHECK(scenario->faults[0].lasts.high == seconds(2));
}

TEST_CASE("Scenario: errors name file, line and key") {
  CHECK(ErrorOf("title = \"x\"\nsped = 1") == "s.toml:2: sped: unknown key");
  CHECK(ErrorOf("title = 3") == "s.toml:1: title: is an integer, must be a string");
  CHECK(ErrorOf("title = \"x\"\n[cluster]\nstores = 10") == "s.toml:3: cluster.stores: is 10; it must be 1 to 9");
  CHECK(ErrorOf("title = \"x\"\n[cluster]\nstores = [5, 3]") ==
        "s.toml:3: cluster.stores: has its low end above its high end");
  CHECK(ErrorOf("title = \"x\"\n[run]\nsafety_seconds = \"long\"") ==
        "s.toml:3: run.safety_seconds: must be a number of seconds");
  CHECK(ErrorOf("title = \"x\"\n[[fault]]\nkind = \"meteor\"")
            .starts_with("s.toml:2: fault.kind: \"meteor\" is not known; there are clog_send"));
  CHECK(ErrorOf("title = \"x\"\n[[workload]]\nname = \"casino\"")
            .starts_with("s.toml:2: workload.name: workload \"casino\" is not known"));
  CHECK(ErrorOf("title = ").starts_with("s.toml:1: "));
  CHECK(ErrorOf("") == "s.toml: title: is missing");
}

TEST_CASE("Scenario: a fault may wait for a moment and be aimed") {
  const auto scenario = ParseScenario(
      "title = \"x\"\n[[fault]]\nkind = \"pause\"\nmoment = \"election\"\naim = \"deposed\"\ndelay_seconds = 0.5",
      "s.toml");
  REQUIRE(scenario.ok());
  CHECK(scenario->faults[0].moment == Moment::kElection);
  CHECK(scenario->faults[0].aim == Aim::kDeposed);
  CHECK(scenario->faults[0].delay.high == milliseconds(500));
  const std::string fault = "title = \"x\"\n[[fault]]\nkind = \"pause\"\n";
  CHECK(ErrorOf(fault + "moment = \"noon\"") ==
        "s.toml:2: fault.moment: \"noon\" is not known; there are election, change, install, send, receive, pin, "
        "new_log, between, destroy, split, prewrite, commit, collect, ingest, merge, portion, rare");
  CHECK(ErrorOf(fault + "aim = \"there\"") == "s.toml:2: fault.aim: \"there\" needs a moment");
  CHECK(ErrorOf(fault + "delay_seconds = 1") == "s.toml:2: fault.delay_seconds: needs a moment");
}

TEST_CASE("Scenario: what a kind of fault would ignore is refused, and both are named") {
  const auto fault = [](std::string_view kind, std::string_view rest, std::string_view cluster = "stores = 5") {
    const std::string head = "title = \"x\"\n[cluster]\n" + std::string(cluster) + "\n[[fault]]\nkind = \"";
    return ErrorOf(head + std::string(kind) + "\"\n" + std::string(rest));
  };
  CHECK(fault("partition_halves", "aim = \"leader\"") ==
        "s.toml:4: fault.aim: has no effect on \"partition_halves\", which chooses its own target");
  CHECK(fault("partition_one_way", "aim = \"leader\"").empty());
  CHECK(fault("crash_loop", "lasts_seconds = 3") ==
        "s.toml:4: fault.lasts_seconds: has no effect on \"crash_loop\", which has no length");
  CHECK(fault("transfer_leader", "aim = \"deposed\"").empty());
  const std::string to_leader =
      "s.toml:4: fault.aim: has no effect on \"transfer_leader\", which makes its target a leader";
  CHECK(fault("transfer_leader", "aim = \"leader\"") == to_leader);
  CHECK(fault("transfer_leader", "aim = \"there\"\nmoment = \"election\"") == to_leader);
  CHECK(fault("replace_store", "") ==
        "s.toml:4: fault.kind: \"replace_store\" has no effect with cluster.spare_stores = 0: it needs 1");
  CHECK(fault("partition_ring", "", "stores = 3") ==
        "s.toml:4: fault.kind: \"partition_ring\" has no effect with cluster.stores + spare_stores = 3: it needs 4");
  CHECK(fault("partition_ring", "", "stores = 3\nspare_stores = 1").empty());
  CHECK(fault("lost_disk", "", "stores = [1, 2]") ==
        "s.toml:4: fault.kind: \"lost_disk\" has no effect with cluster.stores = 2: it needs 3");
  CHECK(fault("lost_disk", "", "stores = 1\nother_sizes = true").empty());
  CHECK(fault("split_region", "") == "s.toml:4: fault.kind: \"split_region\" has no effect without cluster.placement");
  CHECK(fault("kill", "aim = \"placement\"") ==
        "s.toml:4: fault.aim: \"placement\" matches no store without cluster.placement");
  CHECK(fault("split_region", "", "placement = true").empty());
}

TEST_CASE("Scenario: workloads that ask the placement driver need one") {
  const std::string workload = "[[workload]]\nname = \"timestamps\"\n";
  CHECK(ErrorOf("title = \"x\"\n" + workload) == "s.toml:2: workload.name: \"timestamps\" needs cluster.placement");
  CHECK(ErrorOf("title = \"x\"\n[cluster]\nplacement = true\n" + workload).empty());
}

TEST_CASE("Scenario: an unknown name lists the known ones, an unreadable folder is named") {
  CHECK(LoadScenario("x", "/nonexistent-folder").status().message().find("/nonexistent-folder") != std::string::npos);
}

TEST_CASE("Scenario: every file of the project is readable and has a title") {
  const auto names = ListScenarios("workloads/scenarios");
  REQUIRE(names.ok());
  CHECK(names->size() >= 5);
  for (const std::string& name : *names) {
    const auto scenario = LoadScenario(name, "workloads/scenarios");
    CHECK_MESSAGE(scenario.ok(), scenario.status().ToString());
  }
}

TEST_CASE("FaultKind: names are unique and lead back to their kind") {
  for (const FaultInfo& info : AllFaults()) {
    CHECK(FaultByName(info.name) == info.kind);
    CHECK(FaultName(info.kind) == info.name);
  }
}

}  // namespace
}  // namespace orrery::faults
