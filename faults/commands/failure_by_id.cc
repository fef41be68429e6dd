#include "faults/commands/failure_by_id.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/campaign/history/history.h"
#include "runtime/base/escape.h"

namespace orrery::faults {

bool IsFailureId(std::string_view text) {
  return text.size() == FailureId("").size() && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

Result<RecordedFailure> FindRecordedFailure(const std::string& history_folder, const std::string& id) {
  ORRERY_ASSIGN_OR_RETURN(const CampaignHistory history,
                          CampaignHistory::Read({.folder = history_folder, .may_be_new = true}));
  if (history.runs().empty()) {
    return Status(StatusCode::kNotFound,
                  history_folder + " holds no history of campaigns: name its folder with --history");
  }
  const std::vector<TrackedFailure> failures = TrackFailures(history.runs());
  const auto failure = std::ranges::find(failures, id, &TrackedFailure::id);
  if (failure == failures.end()) {
    return Status(StatusCode::kNotFound, fmt::format("{} has no failure {}", history_folder, id));
  }
  if (failure->examples.empty()) {
    return Status(StatusCode::kInvalidArgument, id + " comes from a ledger, which keeps no runs");
  }
  const FailureExample& best = failure->examples.front();
  if (!failure->needs_one_run()) {
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("{} needs your program or two runs. The history has this command for it: {}", id,
                              EscapeLine(best.command)));
  }
  return RecordedFailure{best, history.ReadableCapsuleOf(failure->signature, best)};
}

}  // namespace orrery::faults
