#include "faults/campaign/report/gaps.h"

#include <fmt/format.h>

#include <set>

#include "faults/run/count_text.h"

namespace orrery::faults {
namespace {

using Gaps = std::vector<std::string>;

void AddShardGaps(const CampaignSummary& summary, Gaps& gaps) {
  const uint64_t count = summary.setup.shard_count;
  std::set<uint64_t> missing;
  for (uint64_t index = 0; summary.scope == SummaryScope::kMerged && index < count; ++index) missing.insert(index);
  for (const ShardRecord& shard : summary.shards) {
    missing.erase(shard.index);
    const std::string who = count == 1 ? "The campaign" : fmt::format("Shard {}/{}", shard.index, count);
    if (shard.ending == ShardEnding::kInterrupted) gaps.push_back(who + " was interrupted.");
    if (shard.ending == ShardEnding::kRunning) gaps.push_back(who + " was killed, or is still running.");
    if (!shard.stopped.empty()) gaps.push_back(fmt::format("{} {}.", who, shard.stopped));
  }
  if (missing.empty()) return;
  gaps.push_back(fmt::format("{} of {} shards {} missing: number {}.", missing.size(), count,
                             missing.size() == 1 ? "is" : "are", fmt::join(missing, ", ")));
}

void AddSeedGaps(const CampaignSummary& summary, Gaps& gaps) {
  if (summary.run.SeedsOf() == 0) gaps.emplace_back("No seed finished.");
  std::vector<std::string> untested;
  for (const std::string& scenario : summary.setup.scenarios) {
    if (summary.run.SeedsOf(scenario) == 0) untested.push_back(scenario);
  }
  if (!untested.empty()) {
    gaps.push_back(fmt::format("{} of {} had no finished seed: {}.", untested.size(),
                               CountText(summary.setup.scenarios.size(), "scenario"), fmt::join(untested, ", ")));
  }
  std::vector<std::string> idle;
  for (const auto& [scenario, totals] : summary.scenarios) {
    if (totals.has_tested_nothing()) idle.push_back(scenario);
  }
  if (!idle.empty()) {
    const char* const why =
        summary.setup.command.empty()
            ? "no operation on the cluster succeeded, or the run ended before its first fault"
            : "your program never used the addresses in ORRERY_REDIS, REDIS_URL or ORRERY_PD, or it ended before the "
              "first fault";
    gaps.push_back(fmt::format("No seed of {} did work under faults: either {}.", fmt::join(idle, ", "), why));
  }
  uint64_t without_result = 0;
  for (const auto& [scenario, totals] : summary.scenarios) without_result += totals.without_result;
  if (without_result > 0) gaps.push_back(CountText(without_result, "seed") + " ended without a result.");
}

void AddReplayGaps(const CampaignSummary& summary, Gaps& gaps) {
  uint64_t postponed = 0;
  for (const TrackedFailure& failure : summary.failures) {
    if (failure.states.size() < 2) continue;
    for (const FailureExample& example : failure.examples) {
      const ExampleReplay* const replay = summary.run.ReplayOf(failure.signature, example.name);
      const std::string what = fmt::format("Failure {}, {} seed {},", failure.id, example.scenario, example.seed);
      if (failure.previous_state() == FailureState::kGone) {
        postponed += replay == nullptr && summary.scope == SummaryScope::kMerged ? 1 : 0;
      } else if (replay == nullptr) {
        if (summary.scope == SummaryScope::kMerged) gaps.push_back(what + " was replayed by no shard.");
      } else if (replay->outcome == ReplayOutcome::kUnfinished) {
        gaps.push_back(fmt::format("{} was not replayed to the end: {}.", what, replay->words));
      } else if (replay->outcome == ReplayOutcome::kImpossible) {
        gaps.push_back(fmt::format("{} cannot be replayed: {}.", what, replay->words));
      }
    }
  }
  if (postponed > 0)
    gaps.push_back(
        fmt::format("Later nights will replay {} of failures that are gone.", CountText(postponed, "example")));
}

}  // namespace

std::vector<std::string> FindGaps(const CampaignSummary& summary) {
  Gaps gaps;
  AddShardGaps(summary, gaps);
  AddSeedGaps(summary, gaps);
  AddReplayGaps(summary, gaps);
  return gaps;
}

}  // namespace orrery::faults
