#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/history/run_record.h"

namespace orrery::faults {

enum class FailureState : uint8_t {
  kOpen,   ///< A replay or a fresh seed failed in the run.
  kQuiet,  ///< Nothing failed, but the evidence is thin.
  kGone,   ///< Its replays passed, and a later commit names it or fresh seeds should have shown it often enough.
};
/// Returns "open", "quiet" or "gone".
std::string_view FailureStateName(FailureState state);

/// A failure that fresh seeds should have shown so many times, and did not, is gone.
constexpr double kExpectedUntilGone = 5;

/// Eight hexadecimal digits that stand for a signature in commands, issues and commit messages.
std::string FailureId(std::string_view signature);

/// The state of one failure signature over a series of runs.
struct TrackedFailure {
  std::string id;
  std::string signature;
  int exit_code = 0;
  size_t first_run = 0;  ///< The positions of the runs in which it was first and last open.
  size_t last_run = 0;
  std::vector<FailureState> states;  ///< After each run, from `first_run` on.
  std::string evidence;              ///< A sentence on why it has its present state.
  std::vector<FailureExample> examples;
  /// The state, before `first_run`, of a failure with a signature of release 0.4.0 that matches this one.
  std::optional<FailureState> inherited_state = {};

  FailureState state() const { return states.back(); }
  /// Before the latest run. Nothing if that run is the first to have seen it, under any signature.
  std::optional<FailureState> previous_state() const;
  /// "new", "known" (it was open or quiet before the latest run) or "regressed" (it was gone).
  std::string_view novelty() const;
  /// Whether one run of orrery-sim shows it. Nondeterminism needs two, and a served seed needs the user's program.
  bool needs_one_run() const;
};

/// Every failure of `runs`, which begin with the oldest. Open ones come first and gone ones last; among equals, the one
/// seen last. Pure.
std::vector<TrackedFailure> TrackFailures(const std::vector<RunRecord>& runs);

/// Null if there is none.
const TrackedFailure* FindFailure(const std::vector<TrackedFailure>& failures, std::string_view signature);

}  // namespace orrery::faults
