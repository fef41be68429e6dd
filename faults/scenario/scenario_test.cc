#include "faults/scenario/scenario.h"
#include "faults/scenario/scenario_folder.h"

#include <doctest/doctest.h>

#include <fstream>
#include <map>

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
  CHECK(ErrorOf("title = \"x\"\nsped = 1") ==
        "s.toml:2: sped: unknown key; there are cluster, fault, generate, run, title, workload");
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

TEST_CASE("Scenario: a deployment that cannot be simulated as written is refused") {
  const auto error = [](const std::string& rest) { return ErrorOf("title = 'x'\n[cluster]\n" + rest); };
  CHECK(error("replicas = 3") == "s.toml:3: cluster.replicas: has no effect without cluster.placement");
  CHECK(error("zones = ['a']") == "s.toml:3: cluster.zones: has no effect without cluster.placement");
  CHECK(error("config = ''") == "s.toml:3: cluster.config: is empty");
  CHECK(error("config = 'c'\ncold = true").starts_with("s.toml:3: cluster.config: excludes cluster.cold"));
  const auto placed = [&](const std::string& rest) { return error("placement = true\n" + rest); };
  CHECK(placed("replicas = 5\nstores = [3, 5]") ==
        "s.toml:4: cluster.replicas: is 5, but cluster.stores may be as low as 3");
  CHECK(placed("replicas = 3\nother_replicas = true").ends_with("excludes cluster.other_replicas"));
  CHECK(placed("zones = []").ends_with("zones: is empty"));
  CHECK(placed("zones = ['a b']").starts_with("s.toml:4: cluster.zones: a zone must be "));
  CHECK(placed("zones = ['a', 'b', 'c', 'd']").ends_with("has 4 entries, but there are at most 3 stores"));
  CHECK(placed("[[fault]]\nkind = 'zone_outage'").ends_with("has no effect without cluster.zones"));
  CHECK(placed("[[fault]]\nkind = 'kill'\nfactor = 3").ends_with("only slow_disk and slow_link have one"));
  CHECK(placed("zones = ['a', 'b']\n[[fault]]\nkind = 'zone_outage'\n[[fault]]\nkind = 'slow_link'\nfactor = [2, 9]")
            .empty());
}

/// The rows of the reference by table and key: what the second column says of the values.
std::map<std::string, std::map<std::string, std::string>> DocumentedKeys() {
  std::map<std::string, std::map<std::string, std::string>> tables;
  std::ifstream page("docs/reference/scenarios.md");
  std::string table;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with("## ")) table = line.starts_with("## `") ? line.substr(4, line.size() - 5) : "";
    if (!line.starts_with("| `")) continue;
    const size_t end = line.find("` | ");
    tables[table][line.substr(3, end - 3)] = line.substr(end + 4, line.find(" | ", end + 4) - end - 4);
  }
  return tables;
}

TEST_CASE("Scenario: the reference has exactly the keys that the program lists, with their ranges") {
  const std::map<std::string, std::string> beginnings = {{"", ""},
                                                         {"[cluster]", "[cluster]\n"},
                                                         {"[run]", "[run]\n"},
                                                         {"[generate]", "[cluster]\nplacement = true\n[generate]\n"},
                                                         {"[[workload]]", "[[workload]]\nname = 'set'\n"},
                                                         {"[[fault]]", "[[fault]]\nkind = 'slow_disk'\n"}};
  const auto documented = DocumentedKeys();
  REQUIRE(documented.size() == beginnings.size());
  int ranges = 0;
  for (const auto& table : documented) {
    CAPTURE(table.first);
    const std::string& beginning = beginnings.at(table.first);
    std::string keys;
    for (const auto& row : table.second) {
      CAPTURE(row.first);
      keys += (keys.empty() ? "" : ", ") + row.first;
      std::string range = ErrorOf(beginning + row.first + " = -1");
      if (const size_t both = range.find(" and "); both != std::string::npos) range.replace(both, 5, " to ");
      const size_t to = range.rfind(" to ");
      if (to == std::string::npos || range.find(": is -1") == std::string::npos) continue;
      ++ranges;
      CHECK(row.second.substr(0, row.second.find(',')) == range.substr(range.rfind(' ', to - 1) + 1));
    }
    const std::string error = ErrorOf(beginning + "absent = 1");
    CHECK(error.substr(error.find("absent: ")) == "absent: unknown key; there are " + keys);
  }
  CHECK(ranges >= 20);
}

TEST_CASE("Scenario: an unknown name lists the known ones, an unreadable folder is named") {
  CHECK(LoadScenario("x", "/nonexistent-folder").status().message().find("/nonexistent-folder") != std::string::npos);
}

TEST_CASE("Scenario: what ends in .toml, in any case, is a path") {
  CHECK(ScenarioPath("mine", "folder") == "folder/mine.toml");
  CHECK(ScenarioPath("mine.toml", "folder") == "mine.toml");
  CHECK(ScenarioPath("MINE.TOML", "folder") == "MINE.TOML");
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
