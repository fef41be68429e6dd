#pragma once

#include <functional>
#include <string>

#include "faults/campaign/campaign.h"
#include "faults/campaign/summary.h"

namespace orrery::faults {

/// Runs `program view` for each kind of failure, on its shrunk capsule or else its cheapest seed, and sets its `page`.
/// Pages go to `options.out`. Seeds that were cut off get none, nor do kinds after the first dozen. `say` gets a line
/// about each page or why there is none; `stop` is asked often. Blocks.
void WriteFailurePages(const std::string& program, const CampaignOptions& options, CampaignSummary& summary,
                       const std::function<void(const std::string&)>& say, const std::function<bool()>& stop);

}  // namespace orrery::faults
