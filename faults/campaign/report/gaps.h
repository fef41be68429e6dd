#pragma once

#include <string>
#include <vector>

#include "faults/campaign/report/summary.h"

namespace orrery::faults {

/// The work that a campaign should have run and did not, described in sentences.
struct Gaps {
  std::vector<std::string> sentences;
  bool undecided = false;  ///< Without a failure, its verdict is kUndecided.
};

/// Requires: the summary has its totals, its run and its failures.
Gaps FindGaps(const CampaignSummary& summary);

}  // namespace orrery::faults
