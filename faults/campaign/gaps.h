#pragma once

#include <string>
#include <vector>

#include "faults/campaign/summary.h"

namespace orrery::faults {

/// What a campaign did not run.
struct Gaps {
  std::vector<std::string> sentences;
  bool undecided = false;  ///< Without a failure, its verdict is kUndecided.
};

/// Requires: the summary has its totals, its run and its failures.
Gaps FindGaps(const CampaignSummary& summary);

}  // namespace orrery::faults
