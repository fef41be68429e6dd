#pragma once

#include <string>
#include <vector>

#include "faults/campaign/report/summary.h"

namespace orrery::faults {

/// The work that a campaign should have run and did not, described in sentences. Requires: the summary has its totals,
/// its run and its failures.
std::vector<std::string> FindGaps(const CampaignSummary& summary);

}  // namespace orrery::faults
