#include "faults/campaign/report/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "faults/campaign/report/gaps.h"
#include "faults/run/count_text.h"
#include "faults/run/determinism.h"
#include "faults/run/signature.h"
#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;

void SumUp(CampaignSummary& summary) {
  for (const SeedResult& result : summary.results) {
    if (!result.ok()) {
      RunFailure& failure = summary.run.failures[result.signature];
      failure.exit_code = result.exit_code;
      ++failure.seeds[result.scenario];
    }
    ScenarioTotals& totals = summary.scenarios[result.scenario];
    totals.failures += result.ok() ? 0 : 1;
    if (!result.crash_at.empty()) continue;
    totals.run_twice += result.double_run == DoubleRun::kNone ? 0 : 1;
    totals.differences += result.double_run == DoubleRun::kDiffers ? 1 : 0;
    totals.spent_seconds += result.spent_seconds;
    if (!result.finished()) {
      ++totals.without_result;
      continue;
    }
    ++totals.seeds;
    totals.exercised += result.exercised == true || !result.ok() ? 1 : 0;
    totals.idle += result.exercised == false && result.ok() ? 1 : 0;
    totals.cpu_seconds += result.cpu_seconds;
    totals.virtual_seconds += result.virtual_seconds;
    totals.acknowledged += result.acknowledged;
  }
}

/// One seed may rightly refuse a workload throughout, lack the protocol that it needs, or end before its first fault.
/// If so many seeds all do, the campaign is not testing what it should.
constexpr uint64_t kSeedsWithoutSuccessMax = 20;

bool HasWorked(const CampaignSummary& summary) {
  bool has_any = false;
  for (const auto& [scenario, totals] : summary.scenarios) {
    if (totals.has_tested_nothing() && totals.seeds >= kSeedsWithoutSuccessMax) return false;
    has_any = has_any || (totals.seeds > 0 && !totals.has_tested_nothing());
  }
  return has_any;
}

/// The signatures of the run's fresh seeds and replays.
std::set<std::string> ShownSignatures(const RunRecord& run) {
  std::set<std::string> signatures;
  for (const auto& [signature, failure] : run.failures) signatures.insert(signature);
  for (const ExampleReplay& replay : run.replays) {
    if (replay.outcome == ReplayOutcome::kFailed) signatures.insert(replay.shown);
  }
  return signatures;
}

/// All but the failures of fresh seeds, the gaps and the verdict.
void DescribeRun(CampaignSummary& summary) {
  RunRecord& run = summary.run;
  run.name = summary.setup.run;
  run.label = summary.setup.label;
  if (run.commit.empty()) run.commit = CommitOfLabel(run.label);
  run.build = summary.setup.build;
  run.program = summary.setup.program;
  for (const auto& [scenario, totals] : summary.scenarios) run.seeds[scenario] = totals.seeds;
  // Seeds that tested nothing are no evidence that a failure is gone.
  run.complete = summary.shards.size() == summary.setup.shard_count && (run.SeedsOf() == 0 || HasWorked(summary));
  for (const ShardRecord& shard : summary.shards) {
    run.complete = run.complete && shard.ending == ShardEnding::kFinished;
    run.replays.insert(run.replays.end(), shard.replays.begin(), shard.replays.end());
  }
  const auto excuse = [&](const std::string& signature) {
    const KnownFailure* const known = ExcuseOf(summary, signature);
    if (known != nullptr)
      run.excuses[signature] = fmt::format("Excused until {}: {}", DateText(known->expires), known->reason);
  };
  for (const KnownFailure& known : summary.known) excuse(known.signature);
  for (const std::string& signature : ShownSignatures(run)) excuse(signature);
}

/// Warns of signatures of release 0.4.0 that this run has matched, and tells of runs that were cut off.
void AddNotes(CampaignSummary& summary) {
  std::set<std::string> warnings;
  for (const std::string& shown : ShownSignatures(summary.run)) {
    if (const KnownFailure* const known = ExcuseOf(summary, shown))
      warnings.insert(CoarseSignatureWarning(known->signature, shown));
    for (const TrackedFailure& failure : summary.failures)
      warnings.insert(CoarseSignatureWarning(failure.signature, shown));
  }
  warnings.erase("");
  for (const std::string& warning : warnings) summary.notes.push_back("Warning: " + warning);
  const auto cut_off = std::ranges::count_if(
      summary.results, [](const SeedResult& result) { return result.ok() && !result.words.empty(); });
  if (cut_off > 0)
    summary.notes.push_back(CountText(static_cast<uint64_t>(cut_off), "seed") +
                            " passed, although a limit or a signal cut off another run of each.");
}

void FindWorkloadsWithoutSuccess(CampaignSummary& summary) {
  for (const auto& [name, totals] : summary.workloads) {
    if (totals.acknowledged > 0 || totals.passed_seeds < kSeedsWithoutSuccessMax) continue;
    summary.blindness.push_back(
        fmt::format("workload {} had no operation acknowledged in any of {} seeds", name, totals.passed_seeds));
  }
}

void FindBlindness(CampaignSummary& summary) {
  if (summary.scenarios_changed()) {
    summary.blindness.emplace_back("scenarios changed while the campaign ran: its seeds do not add up");
  }
  FindWorkloadsWithoutSuccess(summary);
  for (const CanaryRun& canary : summary.canaries) {
    if (canary.caught) continue;
    summary.blindness.push_back(fmt::format("canary {} seed {} was not caught: exit {} {}", canary.result.scenario,
                                            canary.result.seed, canary.result.exit_code, canary.result.outcome));
  }
  std::vector<std::string> silent;
  for (const Silence& silence : summary.run.silent) {
    summary.blindness.push_back(
        fmt::format("{} was not seen; {:.1f} seeds should have seen it", silence.name, silence.expected));
    silent.push_back('"' + silence.name + '"');
  }
  if (!silent.empty()) {
    summary.blindness.push_back(
        fmt::format("if that is on purpose, add a [[retired]] entry to the file of --known-failures, with a reason and "
                    "names = [{}]",
                    fmt::join(silent, ", ")));
  }
  for (const KnownFailure& known : summary.known) {
    if (!IsExpired(known, summary.today)) continue;
    summary.blindness.push_back(fmt::format("known failure \"{}\" has expired on {}: {}", known.signature,
                                            DateText(known.expires), known.reason));
  }
}

CampaignFacts FactsOf(const CampaignSummary& summary) {
  CampaignFacts facts{.exercise = {.has_worked = HasWorked(summary), .is_blind = !summary.blindness.empty()}};
  for (const FailureGroup& group : summary.groups) {
    if (ExcuseOf(summary, group.signature) == nullptr) facts.failures.insert(static_cast<ExitCode>(group.exit_code));
  }
  for (const ExampleReplay& replay : summary.run.replays) {
    const bool failed = replay.outcome == ReplayOutcome::kFailed;
    if (failed && ExcuseOf(summary, replay.shown) == nullptr)
      facts.failures.insert(static_cast<ExitCode>(replay.exit_code));
  }
  const auto has_finished = [](const ShardRecord& shard) { return shard.ending == ShardEnding::kFinished; };
  const bool lacks_shards = summary.scope == SummaryScope::kMerged && summary.shards.size() < summary.setup.shard_count;
  facts.machines.have_finished = !lacks_shards && std::ranges::all_of(summary.shards, has_finished);
  return facts;
}

}  // namespace

bool CampaignSummary::scenarios_changed() const {
  return std::any_of(shards.begin(), shards.end(), [](const ShardRecord& shard) { return shard.scenarios_changed; });
}

double ScenarioTotals::SeedsPerCpuMinute() const {
  return cpu_seconds > 0 ? static_cast<double>(seeds) / cpu_seconds * 60 : 0;
}

const KnownFailure* ExcuseOf(const CampaignSummary& summary, const std::string& signature) {
  const KnownFailure* known = FindKnown(summary.known, signature);
  for (const KnownFailure& coarse : summary.known) {
    if (known == nullptr && MatchesSignature(coarse.signature, signature)) known = &coarse;
  }
  return known != nullptr && !IsExpired(*known, summary.today) ? known : nullptr;
}

void AddResult(CampaignSummary& summary, SeedResult result) {
  AddSightings(summary.sightings, result);
  summary.matrix.Add(result);
  for (const auto& [name, share] : result.judged) summary.judged[name] += share;
  for (const auto& [name, acknowledged] : result.acknowledged_by_workload) {
    summary.workloads[name].passed_seeds += result.ok() ? 1 : 0;
    summary.workloads[name].acknowledged += acknowledged;
  }
  result.probes.clear();
  result.faults.clear();
  result.plans.clear();
  result.judged.clear();
  result.acknowledged_by_workload.clear();
  result.probes_during_faults.reset();
  summary.results.push_back(std::move(result));
}

void AddCanary(CampaignSummary& summary, SeedResult result) {
  const bool caught = result.exit_code == static_cast<int>(ExitCode::kSafety) ||
                      result.exit_code == static_cast<int>(ExitCode::kNodeCrashed);
  AddSightings(summary.sightings, result);
  summary.canaries.push_back({std::move(result), caught});
}

void AddSweepFailures(CampaignSummary& summary, const SweepTally& sweeps) {
  for (const std::string& line : sweeps.failures) summary.results.push_back(ParseResultLine(line).value());
}

void FinishSummary(CampaignSummary& summary, const std::set<std::string>& existing) {
  SumUp(summary);
  DescribeRun(summary);
  std::vector<MinimalRun> minimal_runs;
  for (const ShardRecord& shard : summary.shards) {
    minimal_runs.insert(minimal_runs.end(), shard.minimal_runs.begin(), shard.minimal_runs.end());
  }
  summary.groups = GroupFailures(summary.results, minimal_runs);
  summary.earlier.push_back(summary.run);
  summary.failures = TrackFailures(summary.earlier);
  summary.earlier.pop_back();
  std::set<std::string> unseen = existing;
  for (const auto& [scenario, sightings] : summary.sightings) {
    for (const auto& [name, counts] : sightings.seen) unseen.erase(name);
  }
  summary.never_seen.assign(unseen.begin(), unseen.end());
  FindBlindness(summary);
  AddNotes(summary);
  summary.run.gaps = FindGaps(summary);
  summary.facts = FactsOf(summary);
  summary.verdict = VerdictOf(summary.facts);
  summary.run.verdict = static_cast<int>(summary.verdict);
}

std::string CommandFor(const CampaignSetup& setup, const SeedResult& result, const std::string& file) {
  const std::string program = "orrery-sim " + setup.load_option;
  if (!file.empty()) return fmt::format("{}replay {}", program, QuoteForShell(file));
  const std::string scenario = QuoteForShell(result.scenario);
  if (result.exit_code == static_cast<int>(ExitCode::kNondeterminism)) {
    const std::string line = DeterminismCommand(scenario, result.seed, setup.folder_option);
    return program + line.substr(line.find("check-determinism"));
  }
  std::string line = fmt::format("{}{} --scenario {} --seed {}{}{}", program, setup.command.empty() ? "run" : "serve",
                                 scenario, result.seed, setup.folder_option, setup.command.empty() ? "" : " --");
  if (!result.crash_at.empty()) line += " --crash-at " + QuoteForShell(result.crash_at);
  for (const std::string& word : setup.command) line += " " + QuoteForShell(word);
  return line;
}

}  // namespace orrery::faults
