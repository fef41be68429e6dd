#pragma once

#include <string>

#include "faults/campaign/campaign.h"
#include "faults/campaign/shard.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// Returns the names and current content hashes of the scenarios that a campaign's results depend on.
Result<std::string> ScenarioHashes(const CampaignOptions& options);

/// Names the run and chooses its seeds. A campaign that is resumed keeps the label, and unless the options say
/// otherwise the name and the first seed, with which it was begun. Errors: files that cannot be read; kInvalidArgument
/// if the seeds would pass the largest one.
Result<CampaignSetup> ChooseSetup(const CampaignOptions& options);

/// What results in one folder must have in common to add up: see ResultsFolder::Begin().
std::string IdentityOf(const CampaignSetup& setup, ShardNumber shard);

}  // namespace orrery::faults
