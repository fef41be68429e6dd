#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/seed_result.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// How often something was seen in the seeds of one scenario.
struct Sightings {
  uint64_t hits = 0;
  uint64_t seeds = 0;  ///< In how many of them at least once.
  /// In a ledger: how many of the scenario's seeds have run since the last night that saw it in any scenario.
  uint64_t seeds_since = 0;
};

/// What the seeds of one scenario have seen: by "probe NAME", "fault NAME" (what happened), "plan NAME" (what the plan
/// began).
struct ScenarioSightings {
  uint64_t seeds = 0;
  std::map<std::string, Sightings> seen;
};
using SightingsByScenario = std::map<std::string, ScenarioSightings>;

void AddSightings(SightingsByScenario& sightings, const SeedResult& result);

/// The counts of one campaign.
struct Night {
  std::string label;  ///< Date and commit, for people.
  uint64_t seeds = 0;
  std::map<std::string, uint64_t> failures;  ///< How often each signature was seen.
  std::string run = {};                      ///< The name of its file in a history; empty if it has none.
};

void AddToNight(Night& night, const SeedResult& result);

/// Something that was seen before and should have been seen again.
struct Silence {
  std::string name;
  double expected = 0;  ///< Seeds in which it should have been seen, at the earlier rates.
};

/// What all nights together have seen, so that one notices when something is not seen any more: a fault that no
/// longer bites, a rare path that no workload reaches.
struct Ledger {
  static constexpr double kExpectedMin = 5;
  /// How often a night may have a silence by chance, among all of its names together.
  static constexpr double kFalseAlarmRate = 1.0 / 150;
  static constexpr size_t kNightsMax = 400;

  SightingsByScenario scenarios;
  std::vector<Night> nights;  ///< The oldest first.

  /// Names that `night` has not seen, that were expected at least kExpectedMin times since the last night that saw
  /// them, and whose absence chance does not explain. Names outside of `existing` have left the sources and are no
  /// silence.
  std::vector<Silence> Silent(const SightingsByScenario& night, const std::set<std::string>& existing) const;
  /// Adds a night, or to the night of the same label and run. Names outside of `existing` are forgotten.
  void Add(const SightingsByScenario& night, const Night& failures, const std::set<std::string>& existing);

  std::string ToJson() const;
};

/// kCorruption "FILE: what is wrong".
Result<Ledger> ParseLedger(std::string_view text, const std::string& file);

/// Every name that this build can see.
std::set<std::string> ExistingNames();

}  // namespace orrery::faults
