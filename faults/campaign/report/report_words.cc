// What the reports say alike, whatever their format.
#include <fmt/core.h>

#include <algorithm>

#include "faults/campaign/report/summary.h"
#include "faults/run/count_text.h"
#include "faults/run/signature.h"
#include "runtime/base/quote.h"

namespace orrery::faults {

namespace {

std::string_view CrashSentence(const RunRecord& run) {
  bool of_module = false;
  bool of_store = false;
  const auto note = [&](const std::string& signature) {
    if (signature.starts_with("node_crashed/")) (IsCrashOfModule(signature) ? of_module : of_store) = true;
  };
  for (const auto& [signature, failure] : run.failures) note(signature);
  for (const ExampleReplay& replay : run.replays) note(replay.shown);
  if (!of_module) return "A store crashed or hung.";
  return of_store ? "The code of your module failed, and so did that of a store."
                  : "Your module crashed, hung, or broke one of the rules for modules.";
}

}  // namespace

std::string_view VerdictSentence(sim::ExitCode verdict, const RunRecord& run) {
  switch (verdict) {
    case sim::ExitCode::kOk: return "Nothing failed that is not a known failure.";
    case sim::ExitCode::kSafety: return "A safety invariant or the program under test failed.";
    case sim::ExitCode::kLiveness: return "A cluster made no progress.";
    case sim::ExitCode::kNodeCrashed: return CrashSentence(run);
    case sim::ExitCode::kNondeterminism: return "Two runs of one seed differed.";
    case sim::ExitCode::kUndecided: return "Part of the campaign did not run to its end, or tested nothing.";
    case sim::ExitCode::kNotReproduced: return "A failure did not happen again when its seed was repeated.";
    case sim::ExitCode::kUsage:
    case sim::ExitCode::kHarness: break;
  }
  return "The simulator failed, or a check that the campaign can still find bugs did.";
}

std::string ExtentSentence(const CampaignSummary& summary) {
  const CampaignSetup& setup = summary.setup;
  std::string who = fmt::format("run {} ({})", setup.run, setup.label);
  uint64_t first_seed = setup.seeds.first;
  if (summary.scope == SummaryScope::kShard && !summary.shards.empty()) {
    const ShardNumber shard{.index = summary.shards.front().index, .count = setup.shard_count};
    who = fmt::format("shard {}/{} of {}", shard.index, shard.count, who);
    first_seed = SeedsOfShard(setup.seeds, shard).first;
  } else if (setup.shard_count > 1) {
    who = fmt::format("{} of {}", CountText(summary.shards.size(), "shard"), who);
  }
  const auto failed = std::count_if(summary.results.begin(), summary.results.end(),
                                    [](const SeedResult& result) { return !result.ok() && result.crash_at.empty(); });
  return fmt::format("In {}, {} finished and {} failed. The first seed was {}. The build is {}.", who,
                     CountText(summary.run.SeedsOf(), "seed"), failed, first_seed, ToString(setup.build));
}

std::string ThroughputText(const CampaignSummary& summary) {
  uint64_t jobs = 0;
  double seconds = 0;
  for (const ShardRecord& shard : summary.shards) {
    jobs += shard.jobs;
    seconds = std::max(seconds, shard.wall_seconds);
  }
  return fmt::format("{} in {:.1f} s with {}: {:.2f} seeds/s", CountText(summary.seeds_of_this_part, "seed"), seconds,
                     CountText(jobs, "job"),
                     seconds > 0 ? static_cast<double>(summary.seeds_of_this_part) / seconds : 0);
}

std::string CanariesText(const CampaignSummary& summary) {
  const auto caught = std::count_if(summary.canaries.begin(), summary.canaries.end(),
                                    [](const CanaryRun& canary) { return canary.caught; });
  return fmt::format("canaries: {} of {} caught", caught, summary.canaries.size());
}

std::string SweepsText(const CampaignSummary& summary) {
  std::map<std::string, std::vector<bool>> swept;
  uint64_t runs = 0;
  uint64_t failures = 0;
  double seconds = 0;
  for (const ShardRecord& shard : summary.shards) {
    runs += shard.sweeps.runs;
    failures += shard.sweeps.failures.size();
    seconds += shard.sweeps.spent_seconds;
    for (const auto& [probe, crashes] : shard.sweeps.procedures) {
      std::vector<bool>& steps = swept[probe];
      steps.resize(std::max(steps.size(), crashes.size()));
      for (size_t i = 0; i < crashes.size(); ++i) steps[i] = steps[i] || crashes[i] > 0;
    }
  }
  uint64_t begun = 0;
  ptrdiff_t done = 0;
  ptrdiff_t left = 0;
  for (const auto& [probe, steps] : swept) {
    begun += steps.empty() ? 0 : 1;
    done += std::count(steps.begin(), steps.end(), true);
    left += std::count(steps.begin(), steps.end(), false);
  }
  return fmt::format("crash sweeps: {} of {} begun, {} swept and {} left in them; {} in {:.0f} CPU s, {} failed", begun,
                     CountText(swept.size(), "rare procedure"), CountText(static_cast<uint64_t>(done), "step"), left,
                     CountText(runs, "run"), seconds, failures);
}

std::string StandingOf(const CampaignSummary& summary, const TrackedFailure& failure) {
  const KnownFailure* const excuse = ExcuseOf(summary, failure.signature);
  return excuse != nullptr ? "excused until " + DateText(excuse->expires) : std::string(failure.novelty());
}

std::vector<const TrackedFailure*> FailuresWithoutSeeds(const CampaignSummary& summary) {
  std::vector<const TrackedFailure*> failures;
  for (const TrackedFailure& failure : summary.failures) {
    if (summary.run.failures.contains(failure.signature)) continue;
    const bool is_news = summary.scope != SummaryScope::kShard && failure.previous_state() != FailureState::kGone;
    if (failure.state() == FailureState::kOpen || is_news) failures.push_back(&failure);
  }
  return failures;
}

std::vector<std::string> FailedReplayCommands(const CampaignSummary& summary, const TrackedFailure& failure) {
  std::vector<std::string> commands;
  for (const ExampleReplay& replay : summary.run.replays) {
    if (replay.signature == failure.signature && replay.outcome == ReplayOutcome::kFailed)
      commands.push_back(replay.words);
  }
  return commands;
}

std::string ReplayByIdLine(const CampaignSummary& summary, const TrackedFailure& failure) {
  const bool has_example = !failure.examples.empty() || summary.run.failures.contains(failure.signature);
  const CampaignSetup& setup = summary.setup;
  // The examples of this campaign are not among those of `failure` yet.
  if (summary.history_folder.empty() || !has_example || !failure.needs_one_run() || !setup.command.empty()) return "";
  return fmt::format("orrery-sim {}replay {} --history {}{}", setup.load_option, failure.id,
                     QuoteForShell(summary.history_folder), setup.folder_option);
}

}  // namespace orrery::faults
