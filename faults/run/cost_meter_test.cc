#include <doctest/doctest.h>

#include <string>

#include "faults/run/simulation.h"
#include "sim/interpose/interpose.h"

namespace orrery::faults {
namespace {

/// Three stores and registers of this size, with more of the scenario behind.
SimulationReport RunRegisters(uint32_t value_bytes, const std::string& more = "", uint64_t seed = 5) {
  const Result<Scenario> scenario = ParseScenario(
      "title = \"x\"\n[cluster]\nplacement = true\nrandom_knobs = false\n[run]\nsafety_seconds = 4\n[[workload]]\n"
      "name = \"register\"\nvalue_bytes = " +
          std::to_string(value_bytes) + "\n" + more,
      "s.toml");
  REQUIRE_MESSAGE(scenario.ok(), scenario.status().ToString());
  sim::ChoiceOptions choices{.seed = seed};
  choices.calm.fill(true);
  SimulationReport report = RunSimulation(*scenario, {.choices = choices});
  REQUIRE_MESSAGE(report.outcome == "ok", report.words);
  return report;
}

TEST_CASE("CostMeter: bytes and memory follow the size of the values") {
  const SimulationReport small = RunRegisters(16);
  const SimulationReport large = RunRegisters(20'000);
  CHECK(large.costs.at("bytes_written") > 5 * small.costs.at("bytes_written"));
  CHECK(large.costs.at("bytes_sent") > 5 * small.costs.at("bytes_sent"));
  CHECK(small.costs.at("time_ahead_ms_max") < 1000);
  const bool counts_heap = sim::SetPlacement(sim::Placement::kPlain, 0);
  CHECK((large.costs.at("heap_bytes_max") > small.costs.at("heap_bytes_max")) == counts_heap);
}

TEST_CASE("CostMeter: a store that lacks one region's messages for a whole run has a backlog") {
  const std::string fault = "[[fault]]\nkind = \"drop_region\"\nevery_seconds = 0.1\nlasts_seconds = 100\ntimes = 3\n";
  // A seed may draw only idle regions, or take the busy one's quorum away, so that nothing is left to apply.
  SimulationReport worst = RunRegisters(16);
  const uint64_t usual_backlog = worst.costs.at("unapplied_entries_max");
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    const SimulationReport report = RunRegisters(16, fault, seed);
    CHECK(report.tally.begun.at("drop_region") == 3);
    if (report.costs.at("unapplied_entries_max") > worst.costs.at("unapplied_entries_max")) worst = report;
  }
  REQUIRE(worst.costs.at("unapplied_entries_max") > 5 * usual_backlog);
  CHECK(worst.faults.at("lost_message") > 10);
}

}  // namespace
}  // namespace orrery::faults
