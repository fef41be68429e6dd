#pragma once

#include <set>
#include <string>
#include <vector>

#include "faults/campaign/history/history.h"
#include "faults/campaign/history/known_failures.h"
#include "faults/campaign/report/summary.h"
#include "runtime/base/status.h"
#include "sim/exit_codes.h"

// The final steps that a campaign and a merge of shards share.
namespace orrery::faults {

/// The probes and faults whose absence is worth reporting: those of this build that are not retired. The probes of the
/// stores say nothing about a user's program, so its campaigns watch only faults.
std::set<std::string> WatchedNames(const CampaignSetup& setup, const KnownFailures& known);

/// Where Conclude finds the files of failures, and where it writes the reports and the history.
struct ConclusionOptions {
  std::vector<std::string> folders;  ///< Where the files of failing seeds are.
  std::string out;                   ///< An existing folder for the reports and copies of those files; empty: none.
  HistoryOptions history;            ///< Written if the summary's scope is kMerged.
  std::set<std::string> watched;     ///< WatchedNames().
};

/// Finishes the summary, adds it to the history, and writes the reports. Returns the first error, after doing all that
/// is still possible. Blocks.
Status Conclude(CampaignSummary& summary, const ConclusionOptions& options);

/// Prints the text report and any error of writing, which makes the verdict kHarness. Returns the verdict.
sim::ExitCode PrintConclusion(CampaignSummary& summary, const Status& written);

/// Prints why nothing more is done. Bad input is the user's (kUsage), and a full or broken disk ours (kHarness).
sim::ExitCode RefuseCampaign(const Status& status);

}  // namespace orrery::faults
