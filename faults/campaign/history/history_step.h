#pragma once

#include <set>
#include <string>
#include <vector>

#include "faults/campaign/history/history.h"
#include "faults/campaign/report/summary.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// The most examples that are kept for one failure.
constexpr size_t kExamplesMax = 4;

/// The examples of a failure after a run, the best first: shrunk ones before others, and those that still fail before
/// new ones, so that the history changes little. Those whose replays passed go last. At most one is a whole capsule.
/// `before` is the failure before the run, or null. `found` are the run's own examples.
std::vector<FailureExample> ChooseExamples(const TrackedFailure* before, const RunRecord& run,
                                           const std::vector<FailureExample>& found);

/// Reads the history, and checks that this campaign can be added to it. Writes nothing. Errors: those of
/// CampaignHistory::Read(); kInvalidArgument if another program made a run of that name, or the repository has no
/// commit.
Result<CampaignHistory> ReadHistoryFor(const HistoryOptions& options, const CampaignSetup& setup);

/// Finishes the summary against the history, and adds its run, whose files are in `folders`. A run that is there
/// already is replaced only if it is the latest, was incomplete, and has grown. Returns the content of failures.json as
/// of this run, or an empty text if the run could not be counted. The summary is finished after an error too. Blocks.
Result<std::string> FinishIntoHistory(CampaignSummary& summary, const HistoryOptions& options,
                                      const std::vector<std::string>& folders, const std::set<std::string>& existing);

}  // namespace orrery::faults
