#include "faults/campaign/history/replay_step.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>

#include "faults/campaign/report/summary.h"
#include "faults/inject/procedure_watch.h"
#include "faults/run/signature.h"
#include "faults/scenario/scenario.h"

namespace orrery::faults {
namespace {

constexpr const char* kNoTimeLeft = "no time was left";

class FailureReplayer {
 public:
  FailureReplayer(const CampaignSetup& setup, const SeedRunnerOptions& options, uint64_t salts)
      : setup_(setup), options_(options), salts_(salts), runner_(options) {}

  void Add(const CampaignHistory& history, const TrackedFailure& failure, const FailureExample& example) {
    SeedJob job{.scenario = example.scenario,
                .seed = example.seed,
                .purpose = SeedJob::Purpose::kReplay,
                .double_run = failure.exit_code == static_cast<int>(sim::ExitCode::kNondeterminism),
                .crash_at = example.crash_at,
                .tag = replays_.size()};
    job.capsule = history.ReadableCapsuleOf(failure.signature, example);
    ExampleReplay& replay = replays_.emplace_back(
        ExampleReplay{.signature = failure.signature, .example = example.name, .words = kNoTimeLeft});
    if (const std::string why = job.capsule.empty() ? WhySeedCannotRun(example) : ""; !why.empty()) {
      replay.outcome = ReplayOutcome::kImpossible;
      replay.words = why;
      return;
    }
    waiting_.push_back(std::move(job));
  }

  Result<std::vector<ExampleReplay>> Run(uint32_t jobs, const std::function<bool()>& stop) {
    QueueSalts();
    while (!stop() && (!waiting_.empty() || runner_.running() > 0)) {
      for (; !waiting_.empty() && runner_.running() < jobs; waiting_.pop_front()) {
        const bool has_failed = replays_[waiting_.front().tag].outcome == ReplayOutcome::kFailed;
        if (!has_failed) ORRERY_RETURN_IF_ERROR(runner_.Begin(waiting_.front()));
      }
      ORRERY_ASSIGN_OR_RETURN(const std::optional<SeedRunner::Finished> finished,
                              runner_.WaitAny(std::chrono::milliseconds(250)));
      if (finished) Take(finished->job, finished->result);
    }
    runner_.KillAll();
    return replays_;
  }

 private:
  std::string WhySeedCannotRun(const FailureExample& example) const {
    const bool served = example.form == ExampleForm::kServed;
    if (served == options_.command.empty()) {
      return served ? "it needs a program under serve" : "this campaign runs a program under serve";
    }
    if (!example.crash_at.empty() && !ParseCrashStep(example.crash_at).ok()) return "its probe no longer exists";
    if (LoadScenario(example.scenario, options_.scenario_folder).ok()) return "";
    return example.has_capsule() ? "neither its capsule nor its scenario can be read" : "its scenario cannot be read";
  }

  /// Behind all plain replays, which find the most. The salts of an example stay together, so that some examples finish
  /// if time is short, and each run begins with another example.
  void QueueSalts() {
    const std::vector<SeedJob> plain(waiting_.begin(), waiting_.end());
    for (size_t i = 0; i < plain.size(); ++i) {
      SeedJob job = plain[(FirstSeedOfRun(setup_.run) + i) % plain.size()];
      for (job.salt = 1; !job.capsule.empty() && job.salt <= salts_; ++job.salt) waiting_.push_back(job);
    }
  }

  void Take(const SeedJob& job, const SeedResult& result) {
    ExampleReplay& replay = replays_[job.tag];
    if (replay.outcome == ReplayOutcome::kFailed) return;
    if (result.ok()) {
      if (++replay.passes < (job.capsule.empty() ? 1 : salts_ + 1)) return;
      replay.outcome = ReplayOutcome::kPassed;
      replay.words.clear();
    } else if (result.finished() || MatchesSignature(replay.signature, result.signature)) {
      replay.outcome = ReplayOutcome::kFailed;
      replay.shown = result.signature;
      replay.exit_code = result.exit_code;
      replay.words =
          CommandFor(setup_, result, job.capsule) + (job.salt == 0 ? "" : fmt::format(" --salt {}", job.salt));
    } else {
      replay.words = "a run ended with " + result.outcome;
    }
  }

  const CampaignSetup& setup_;
  const SeedRunnerOptions& options_;
  const uint64_t salts_;
  SeedRunner runner_;
  std::vector<ExampleReplay> replays_;  ///< By SeedJob::tag.
  std::deque<SeedJob> waiting_;
};

struct DueExample {
  const TrackedFailure* failure;
  const FailureExample* example;
  size_t tried_in = 0;  ///< One more than the position of the last run that has replayed it.
};

/// The examples that have waited longest for a replay come first. Every shard finds the same order.
std::vector<DueExample> ExamplesByAge(const std::vector<TrackedFailure>& failures, const std::vector<RunRecord>& runs,
                                      bool gone) {
  std::vector<DueExample> examples;
  for (const TrackedFailure& failure : failures) {
    if ((failure.state() == FailureState::kGone) != gone) continue;
    for (const FailureExample& example : failure.examples) {
      size_t tried_in = gone ? runs.size() : 0;
      while (tried_in > 0 && runs[tried_in - 1].ReplayOf(failure.signature, example.name) == nullptr) --tried_in;
      examples.push_back({&failure, &example, tried_in});
    }
  }
  std::ranges::stable_sort(examples, {}, &DueExample::tried_in);
  return examples;
}

}  // namespace

Result<std::vector<ExampleReplay>> ReplayFailures(const CampaignHistory& history, const CampaignSetup& setup,
                                                  ReplayPart part, const SeedRunnerOptions& options,
                                                  const std::function<bool()>& stop) {
  const std::vector<RunRecord> runs = history.RunsBefore(setup.run);
  const std::vector<TrackedFailure> failures = TrackFailures(runs);
  std::vector<DueExample> examples = ExamplesByAge(failures, runs, part.gone);
  if (part.gone) examples.resize(std::min<size_t>(examples.size(), kGoneReplaysMax * setup.shard_count));
  FailureReplayer replayer(setup, options, part.gone ? 0 : kReplaySalts);
  for (size_t i = part.shard; i < examples.size(); i += setup.shard_count) {
    replayer.Add(history, *examples[i].failure, *examples[i].example);
  }
  ORRERY_ASSIGN_OR_RETURN(std::vector<ExampleReplay> replays, replayer.Run(part.jobs, stop));
  if (part.gone) std::erase_if(replays, [](const ExampleReplay& replay) { return replay.words == kNoTimeLeft; });
  return replays;
}

}  // namespace orrery::faults
