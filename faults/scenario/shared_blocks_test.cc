#include "faults/scenario/shared_blocks.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "faults/scenario/scenario.h"
#include "faults/scenario/scenario_text.h"
#include "server/table_reader.h"

namespace orrery::faults {
namespace {

/// The blocks begin in line 4.
std::string WithPlacement(const std::string& blocks) {
  return "title = 't'\n[cluster]\nplacement = true\n" + blocks;
}

std::string ErrorOfBlocks(const std::string& blocks) {
  return std::string(ParseScenario(WithPlacement(blocks), "s.toml").status().message());
}

TEST_CASE("SharedBlocks: they stand where they are used, and the scenario's keys override theirs") {
  const std::string text = WithPlacement(R"(
[[workload]]
use = "abandon"
clients = 7
[[fault]]
kind = "kill"
[[fault]]
use = ["slow-disks", "clocks"]
every_seconds = 0.3
dimension = "d"
[[fault]]
use = "slow-disks"
)");
  const std::string whole = WholeScenarioText(text);
  CHECK(whole.find("\nuse") == std::string::npos);
  for (const std::string& form : {text, whole}) {
    CAPTURE(form);
    const Result<Scenario> scenario = ParseScenario(form, "s.toml");
    REQUIRE(scenario.ok());
    REQUIRE(scenario->workloads.size() == 1);
    CHECK(scenario->workloads[0].name == "abandon");
    CHECK(scenario->workloads[0].options.clients == 7);
    CHECK(scenario->workloads[0].options.value_bytes == 1000);
    std::vector<std::string> faults;
    for (const FaultPlan& plan : scenario->faults) {
      faults.push_back(std::string(FaultName(plan.kind)) + " " + std::to_string(plan.every / milliseconds(1)) + " " +
                       std::to_string(plan.lasts.high / seconds(1)) + plan.dimension);
    }
    const std::vector<std::string> expected = {"kill 10000 5",      "slow_disk 300 5d",   "stuck_disk 300 3d",
                                               "wall_step 300 5d",  "clock_drift 300 5d", "slow_disk 25000 5",
                                               "stuck_disk 30000 3"};
    CHECK(faults == expected);
  }
}

TEST_CASE("SharedBlocks: an error names the scenario's file, its line and the cause") {
  CHECK(ErrorOfBlocks("[[fault]]\nuse = ['clocks', 'clock']")
            .starts_with("s.toml:5: fault.use: \"clock\" is not known; there are bad-links, clocks, "));
  CHECK(ErrorOfBlocks("[[workload]]\nuse = 'clocks'").starts_with("s.toml:5: workload.use: \"clocks\" is not known"));
  CHECK(ErrorOfBlocks("[[fault]]\nuse = []") == "s.toml:5: fault.use: is empty");
  CHECK(ErrorOfBlocks("[[fault]]\nuse = 3") == "s.toml:5: fault.use: is an integer, must be a string");
  CHECK(ErrorOfBlocks("[[fault]]\nuse = ['clocks', 3]") == "s.toml:5: fault.use: is an integer, must be a string");
  CHECK(ErrorOfBlocks("[[fault]]\nuse = 'clocks'\nkind = 'kill'") ==
        "s.toml:5: fault.use: excludes fault.kind, which the shared blocks set");
  CHECK(ErrorOfBlocks("[[fault]]\nuse = 'clocks'\noften = 1").starts_with("s.toml:6: fault.often: unknown key"));
  CHECK(ErrorOfBlocks("[[fault]]\nuse = 'clocks'\ntimes = 0") ==
        "s.toml:6: fault.times: is 0; it must be 1 to 1000000 (with use = \"clocks\")");
  CHECK(ErrorOfBlocks("[fault]\nuse = 'clocks'").starts_with("s.toml:4: fault: is a table, must be an array"));
  CHECK(ParseScenario("title = 't'\n[[fault]]\nuse = 'merges'", "s.toml").status().message() ==
        "s.toml:2: fault.kind: \"merge_region\" has no effect without cluster.placement (with use = \"merges\")");
}

TEST_CASE("SharedBlocks: every list is valid and uses no other") {
  const Result<toml::table> shared = ParseToml(kSharedScenarioBlocks, "blocks.toml");
  REQUIRE(shared.ok());
  CHECK(shared->size() == 2);
  for (const BlockType& type : {kWorkloadBlock, kFaultBlock}) {
    for (const auto& [key, list] : *(*shared)[type.array].as_table()) {
      const std::string name(key.str());
      CAPTURE(name);
      REQUIRE(list.is_array_of_tables());
      for (const toml::node& block : *list.as_array()) CHECK(!block.as_table()->contains("use"));
      CHECK(ErrorOfBlocks("spare_stores = 1\n[[" + std::string(type.array) + "]]\nuse = '" + name + "'") == "");
    }
  }
}

TEST_CASE("SharedBlocks: a text that uses none, or is malformed, is already whole") {
  for (const char* blocks : {"# A comment.\n[[fault]]\nkind = 'kill'", "[[fault]]\nuse = 'absent'", "[["}) {
    CHECK(WholeScenarioText(WithPlacement(blocks)) == WithPlacement(blocks));
  }
}

}  // namespace
}  // namespace orrery::faults
