#pragma once

#include <string>
#include <vector>

#include "faults/campaign/history/history.h"
#include "sim/exit_codes.h"

namespace orrery::faults {

/// The options for merging the shards of one campaign into one report (docs/simulate/campaigns.md).
struct MergeOptions {
  std::vector<std::string> folders;  ///< Each is the --out of a shard, or holds such folders.
  std::string out;                   ///< Folder for the reports; empty: none is written.
  HistoryOptions history;
  std::string known_path;   ///< Known failures; empty: none.
  double wait_minutes = 0;  ///< For shards that are missing or still running.
};

/// Reads the shards, judges them as one campaign, adds that to the history, and reports. Returns the verdict of
/// CampaignSummary; kUndecided if there is no shard at all; kUsage, with the history unchanged, for input that is
/// damaged or does not add up; kHarness if something cannot be written. Blocks.
sim::ExitCode MergeShards(const MergeOptions& options);

}  // namespace orrery::faults
