#pragma once

#include <set>

#include "sim/exit_codes.h"

namespace orrery::faults {

/// The three separate facts from which a campaign's verdict follows.
struct CampaignFacts {
  /// What the tested code did: the exit codes of the failed seeds and replays that no known failure excuses.
  std::set<sim::ExitCode> failures;

  /// What the machines did. A run that was cut off and then passed, and a scenario that time did not reach, are not
  /// among these facts.
  struct Machines {
    bool have_finished = true;      ///< No shard is missing, or was interrupted or killed.
    bool have_kept_results = true;  ///< The history and the reports were written.
  } machines;

  /// What was exercised.
  struct Exercise {
    bool has_worked = true;  ///< Seeds finished, and did real work under their scenarios' faults.
    bool is_blind = false;   ///< A check that the campaign can still find bugs has failed.
  } exercise;
};

/// The gravest (lowest) code of the failures. Without any it is kHarness for a blind campaign, and otherwise kUndecided
/// unless the machines finished and work was done. Results that could not be kept always make it kHarness, because the
/// next night would not know of their failures. Pure.
sim::ExitCode VerdictOf(const CampaignFacts& facts);

}  // namespace orrery::faults
