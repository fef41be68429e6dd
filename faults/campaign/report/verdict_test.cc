#include "faults/campaign/report/verdict.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <bitset>

namespace orrery::faults {
namespace {

TEST_CASE("VerdictOf: in all combinations, only the tested code fails, and only a whole campaign that worked passes") {
  using enum sim::ExitCode;
  constexpr sim::ExitCode kFailures[] = {kSafety,  kLiveness,  kNodeCrashed,  kNondeterminism,
                                         kHarness, kUndecided, kNotReproduced};
  for (unsigned combination = 0; combination < 1U << 11; ++combination) {
    CAPTURE(combination);
    const std::bitset<11> bits(combination);
    CampaignFacts facts{.machines = {.have_finished = !bits[7], .have_kept_results = !bits[8]},
                        .exercise = {.has_worked = !bits[9], .is_blind = bits[10]}};
    for (size_t i = 0; i < std::size(kFailures); ++i) {
      if (bits[i]) facts.failures.insert(kFailures[i]);
    }
    const sim::ExitCode verdict = VerdictOf(facts);
    CHECK((verdict == kOk) == (combination == 0));
    if (bits[8] || (facts.failures.empty() && bits[10])) {
      CHECK(verdict == kHarness);
    } else if (!facts.failures.empty()) {
      CHECK(verdict == std::ranges::min(facts.failures));
    } else if (combination != 0) {
      CHECK(verdict == kUndecided);
    }
  }
}

}  // namespace
}  // namespace orrery::faults
