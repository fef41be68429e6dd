#include "faults/campaign/report/verdict.h"

namespace orrery::faults {

sim::ExitCode VerdictOf(const CampaignFacts& facts) {
  using enum sim::ExitCode;
  if (!facts.machines.have_kept_results) return kHarness;
  if (!facts.failures.empty()) return *facts.failures.begin();
  if (facts.exercise.is_blind) return kHarness;
  return facts.machines.have_finished && facts.exercise.has_worked ? kOk : kUndecided;
}

}  // namespace orrery::faults
