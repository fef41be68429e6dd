#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "faults/campaign/history/history.h"
#include "faults/campaign/schedule.h"
#include "faults/campaign/shard.h"
#include "faults/process/worker_pool.h"
#include "sim/exit_codes.h"

namespace orrery::faults {

/// Many seeds of some scenarios: docs/simulate/campaigns.md.
struct CampaignOptions {
  std::vector<ScenarioShare> shares;
  std::vector<std::string> canaries;  ///< Scenarios that must fail.
  std::string scenario_folder;
  std::vector<std::string> warnings;  ///< Sentences about that folder, for the report.
  std::string folder_option;          ///< FolderOption(), for lines to paste.
  std::vector<std::string> command;   ///< The user's program, which each seed runs under `serve`; empty: none.
  std::string run;                    ///< The name of the campaign, which chooses its seeds; empty: a random one.
  std::optional<ShardNumber> shard;   ///< A shard only reads the history. Needs `run` and `out`.
  std::optional<uint64_t> first_seed;
  uint64_t seeds = 0;  ///< Per scenario, of all shards together; 0: no limit.
  double minutes = 0;  ///< Begin no more after this; 0: no limit. One of both is set.
  uint32_t jobs = 2;
  std::string out;  ///< Folder of results.jsonl and the reports; empty: nothing is written.
  bool resume = false;
  /// One seed in so many runs twice, with memory placed and filled differently. 0: none does.
  uint64_t double_run_every = 0;
  double shrink_minutes = 0;           ///< For all groups together; 0: nothing is shrunk.
  uint64_t failures_max = 100;         ///< Begin no more after so many that are not known.
  uint64_t canary_seeds = 3;           ///< Of each canary.
  std::vector<std::string> baselines;  ///< Earlier campaigns, the oldest first: folders or results.jsonl files.
  std::string known_path;              ///< Known failures; empty: none.
  std::string ledger_folder;           ///< Where ledger.json is; empty: none.
  HistoryOptions history;              ///< Excludes a ledger and baselines.
  std::string label;                   ///< Of this night, besides the date; empty: the commit.
  WorkerLimits limits{.cpu_seconds = 120, .wall_seconds = 600, .memory_bytes = uint64_t{4} << 30};

  /// Whether the seeds are 1 to `seeds`, as every time.
  bool repeats_seeds() const { return seeds > 0 && !first_seed && run.empty() && history.folder.empty(); }
};

/// Replays the history's failures, runs the seeds in parallel processes, confirms failures, groups and compares them,
/// writes the reports, prints a summary. SIGINT and SIGTERM end it cleanly: what is finished is kept, what is not is
/// never counted. Returns the verdict of CampaignSummary; kUsage for input that cannot be read, kHarness if nothing can
/// be written, kUndecided if it was interrupted or no seed finished.
sim::ExitCode RunCampaign(const CampaignOptions& options);

}  // namespace orrery::faults
