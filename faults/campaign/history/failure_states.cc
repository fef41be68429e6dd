#include "faults/campaign/history/failure_states.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <tuple>

#include "faults/run/count_text.h"
#include "faults/run/signature.h"
#include "runtime/base/random.h"
#include "sim/exit_codes.h"

namespace orrery::faults {
namespace {

/// Follows one signature through the runs, beginning with the first in which it failed.
class FailureTracker {
 public:
  FailureTracker(const std::vector<RunRecord>& runs, const std::string& signature, size_t first)
      : runs_(runs), failure_{.id = FailureId(signature), .signature = signature, .first_run = first} {
    for (size_t position = first; position < runs.size(); ++position) failure_.states.push_back(StateAfter(position));
  }

  const TrackedFailure& failure() const { return failure_; }

 private:
  FailureState StateAfter(size_t position) {
    const RunRecord& run = runs_[position];
    const bool was_gone = !failure_.states.empty() && failure_.state() == FailureState::kGone;
    if (const auto fresh = run.failures.find(failure_.signature); fresh != run.failures.end()) {
      TakeFreshFailures(position, fresh->second, failure_.states.empty() || was_gone);
      const uint64_t failed = run.FailedSeeds(failure_.signature);
      return Open(position,
                  fmt::format("{} of {} failed.", failed, CountText(std::max(failed, run.SeedsOf()), "fresh seed")));
    }
    for (const auto& [finer, fresh] : run.failures) {
      if (MatchesSignature(failure_.signature, finer))
        return Open(position, fmt::format("Fresh seeds failed as {}.", FailureId(finer)));
    }
    for (const ExampleReplay& replay : run.replays) {
      if (replay.signature != failure_.signature || replay.outcome != ReplayOutcome::kFailed) continue;
      const std::string other = replay.shown == replay.signature ? "" : ", with " + replay.shown;
      return Open(position, fmt::format("No fresh seed failed, but a replay did{}.", other));
    }
    return was_gone ? FailureState::kGone : QuietOrGone(position);
  }

  void TakeFreshFailures(size_t position, const RunFailure& fresh, bool begins) {
    // Counts by scenario replace those of a ledger, to which they cannot be added.
    const bool first_by_scenario =
        failed_.contains(RunRecord::kAnyScenario) && !fresh.seeds.contains(RunRecord::kAnyScenario);
    if (begins || first_by_scenario) {
      failed_.clear();
      counted_from_ = position;
    }
    for (const auto& [scenario, count] : fresh.seeds) failed_[scenario] += count;
    failure_.exit_code = fresh.exit_code;
    if (!fresh.examples.empty()) failure_.examples = fresh.examples;
  }

  FailureState Open(size_t position, std::string evidence) {
    failure_.last_run = position;
    failure_.evidence = std::move(evidence);
    fixed_by_.clear();
    return FailureState::kOpen;
  }

  FailureState QuietOrGone(size_t position) {
    const RunRecord& run = runs_[position];
    if (const auto fix = run.fixes.find(failure_.signature); fix != run.fixes.end()) fixed_by_ = fix->second;
    const double expected = AddExpected(position);
    const bool enough = !fixed_by_.empty() || expected >= kExpectedUntilGone;
    // Rounded down, so that too little is never shown as enough.
    const std::string grounds =
        fixed_by_.empty() ? fmt::format("fresh seeds should have shown it {:.1f} times since it was last seen",
                                        std::floor(expected * 10) / 10)
                          : fmt::format("commit {} names it", fixed_by_);
    if (!enough) {
      failure_.evidence = fmt::format("Nothing failed, but {}, and {} are needed.", grounds, kExpectedUntilGone);
    } else if (!run.complete) {
      failure_.evidence = fmt::format("Nothing failed and {}, but the run is incomplete.", grounds);
    } else if (!ReplaysPass(run)) {
      failure_.evidence = fmt::format("Nothing failed and {}, but its replays did not finish.", grounds);
    } else if (expected < kExpectedUntilGone && !HasReplayed(run)) {
      failure_.evidence = fmt::format("Nothing failed and {}, but none of its examples could be replayed.", grounds);
    } else {
      failure_.evidence = fmt::format("Nothing failed, and {}.", grounds);
      // Whole capsules are large, and the seed gives the same run on the recorded build.
      for (FailureExample& example : failure_.examples) {
        if (example.form == ExampleForm::kWhole) example.form = ExampleForm::kSeed;
      }
      return FailureState::kGone;
    }
    return FailureState::kQuiet;
  }

  /// How many seeds after its last sighting, up to the run at `position`, should have failed at the rates before it.
  /// Call it for each run since then.
  double AddExpected(size_t position) {
    if (position == failure_.last_run + 1) {
      expected_ = 0;
      rates_.clear();
      for (const auto& [scenario, failed] : failed_) {
        uint64_t seeds = 0;
        for (size_t i = counted_from_; i < position; ++i) seeds += runs_[i].SeedsOf(scenario);
        // A seed that is cut off fails without having finished.
        rates_[scenario] = static_cast<double>(failed) / static_cast<double>(std::max({seeds, failed, uint64_t{1}}));
      }
    }
    for (const auto& [scenario, rate] : rates_)
      expected_ += rate * static_cast<double>(runs_[position].SeedsOf(scenario));
    return expected_ + 1e-9;  // Fifteen thirds are five.
  }

  bool ReplaysPass(const RunRecord& run) const {
    return std::all_of(failure_.examples.begin(), failure_.examples.end(), [&](const FailureExample& example) {
      const ExampleReplay* replay = run.ReplayOf(failure_.signature, example.name);
      return replay != nullptr && replay->outcome != ReplayOutcome::kUnfinished;
    });
  }

  /// Requires: ReplaysPass(run). True also for a failure without examples.
  bool HasReplayed(const RunRecord& run) const {
    return failure_.examples.empty() || std::ranges::any_of(failure_.examples, [&](const FailureExample& example) {
             return run.ReplayOf(failure_.signature, example.name)->outcome == ReplayOutcome::kPassed;
           });
  }

  const std::vector<RunRecord>& runs_;
  TrackedFailure failure_;
  std::map<std::string, uint64_t> failed_;  ///< Fresh seeds by scenario, from the run at `counted_from_` on.
  size_t counted_from_ = 0;
  std::map<std::string, double> rates_;  ///< By scenario, up to its last sighting.
  double expected_ = 0;
  std::string fixed_by_;
};

}  // namespace

std::string_view FailureStateName(FailureState state) {
  switch (state) {
    case FailureState::kOpen: return "open";
    case FailureState::kQuiet: return "quiet";
    case FailureState::kGone: return "gone";
  }
  return "open";
}

std::string FailureId(std::string_view signature) {
  return fmt::format("{:08x}", Hash64(signature) >> 32);
}

std::optional<FailureState> TrackedFailure::previous_state() const {
  return states.size() < 2 ? inherited_state : std::optional(states[states.size() - 2]);
}

bool TrackedFailure::needs_one_run() const {
  const bool is_served = !examples.empty() && examples.front().form == ExampleForm::kServed;
  return !is_served && exit_code != static_cast<int>(sim::ExitCode::kNondeterminism);
}

std::string_view TrackedFailure::novelty() const {
  if (!previous_state()) return "new";
  return previous_state() == FailureState::kGone ? "regressed" : "known";
}

std::vector<TrackedFailure> TrackFailures(const std::vector<RunRecord>& runs) {
  std::vector<TrackedFailure> failures;
  std::set<std::string> seen;
  for (size_t position = 0; position < runs.size(); ++position) {
    for (const auto& [signature, failure] : runs[position].failures) {
      if (!seen.insert(signature).second) continue;
      TrackedFailure tracked = FailureTracker(runs, signature, position).failure();
      for (const TrackedFailure& coarse : failures) {
        if (coarse.first_run == position || !MatchesSignature(coarse.signature, signature)) continue;
        tracked.inherited_state = coarse.states[position - 1 - coarse.first_run];
      }
      failures.push_back(std::move(tracked));
    }
  }
  std::stable_sort(failures.begin(), failures.end(), [](const TrackedFailure& a, const TrackedFailure& b) {
    return std::tuple(a.state(), b.last_run, a.exit_code) < std::tuple(b.state(), a.last_run, b.exit_code);
  });
  return failures;
}

const TrackedFailure* FindFailure(const std::vector<TrackedFailure>& failures, std::string_view signature) {
  const auto found = std::find_if(failures.begin(), failures.end(),
                                  [&](const TrackedFailure& failure) { return failure.signature == signature; });
  return found == failures.end() ? nullptr : &*found;
}

}  // namespace orrery::faults
