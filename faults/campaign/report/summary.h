#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/groups.h"
#include "faults/campaign/history/failure_states.h"
#include "faults/campaign/history/known_failures.h"
#include "faults/campaign/history/ledger.h"
#include "faults/campaign/history/run_record.h"
#include "faults/campaign/report/matrix.h"
#include "faults/campaign/report/verdict.h"
#include "faults/campaign/seed_result.h"
#include "faults/campaign/shard.h"
#include "sim/exit_codes.h"

namespace orrery::faults {

/// Sums over the seeds of one scenario.
struct ScenarioTotals {
  uint64_t seeds = 0;           ///< Finished.
  uint64_t without_result = 0;  ///< SeedResult::finished() is false: not counted above.
  uint64_t failures = 0;        ///< Of both.
  uint64_t exercised = 0;       ///< Finished seeds that did work under faults, or that failed.
  uint64_t idle = 0;            ///< Seeds that passed without the work under faults that they should have done.
  uint64_t run_twice = 0;
  uint64_t differences = 0;
  double cpu_seconds = 0;    ///< Of first runs of finished seeds.
  double spent_seconds = 0;  ///< Of all runs.
  double virtual_seconds = 0;
  uint64_t acknowledged = 0;

  bool has_tested_nothing() const { return idle > 0 && exercised == 0; }
  /// Seeds per minute of CPU time, each run once; 0 if none.
  double SeedsPerCpuMinute() const;
};

/// Sums over the seeds in which one workload ran.
struct WorkloadTotals {
  uint64_t passed_seeds = 0;
  uint64_t acknowledged = 0;
};

/// One seed of a scenario that must fail.
struct CanaryRun {
  SeedResult result;
  bool caught = false;  ///< A law was broken or a store refused to go on (10 or 12).
};

/// Who judges a summary, which decides what is missing from it.
enum class SummaryScope : uint8_t {
  kPlain,   ///< A campaign without a history.
  kShard,   ///< One of several. It says nothing about failures that it did not meet.
  kMerged,  ///< A merge, or a campaign that writes its history. It is undecided unless every shard ran.
};

/// Everything a campaign has to say: what reports are made of.
struct CampaignSummary {
  SummaryScope scope = SummaryScope::kPlain;
  CampaignSetup setup;
  std::vector<ShardRecord> shards;  ///< Those that there are, by index.
  std::string history_folder;       ///< Empty: there is no history.
  int today = 0;
  uint64_t seeds_of_this_part = 0;  ///< Without those of an earlier part that was resumed.

  std::vector<SeedResult> results;  ///< Without their counts. The failed runs of sweeps are among them.
  SightingsByScenario sightings;
  std::map<std::string, JudgedShare> judged;  ///< By liveness invariant, over all seeds.
  std::map<std::string, WorkloadTotals> workloads;
  FeatureMatrix matrix;  ///< Without the canaries.
  std::vector<KnownFailure> known;
  std::vector<CanaryRun> canaries;
  std::vector<RunRecord> earlier;  ///< The oldest first.
  std::vector<std::string> notes;  ///< Sentences that do not bear on the verdict.
  /// Set `silent`, `fixes` and `commit` beforehand, as far as they are known. FinishSummary fills in the rest.
  RunRecord run;

  // What FinishSummary makes of it.
  std::map<std::string, ScenarioTotals> scenarios;
  std::vector<FailureGroup> groups;
  std::vector<TrackedFailure> failures;  ///< Of the earlier runs and this one.
  std::vector<std::string> never_seen;   ///< "probe NAME", "plan NAME", "fault NAME".
  std::vector<std::string> blindness;    ///< Why the pipeline itself is red; empty if it is not.
  CampaignFacts facts;
  sim::ExitCode verdict = sim::ExitCode::kOk;

  bool scenarios_changed() const;
};

/// Adds the counts of a result to the summary's sums, and keeps the result without them.
void AddResult(CampaignSummary& summary, SeedResult result);
void AddCanary(CampaignSummary& summary, SeedResult result);
/// Adds them to the results, but to no sum of seeds. Requires: their lines can be parsed.
void AddSweepFailures(CampaignSummary& summary, const SweepTally& sweeps);

/// Sums, groups and compares, gathers the facts, and derives the verdict from them.
void FinishSummary(CampaignSummary& summary, const std::set<std::string>& existing);

/// The known entry that excuses this signature today, or null.
const KnownFailure* ExcuseOf(const CampaignSummary& summary, const std::string& signature);

/// The line that repeats a result of this campaign: run, serve, check-determinism or, for a file, replay.
std::string CommandFor(const CampaignSetup& setup, const SeedResult& result, const std::string& file);

/// What a verdict means for the failures of `run`, as a sentence.
std::string_view VerdictSentence(sim::ExitCode verdict, const RunRecord& run);
/// What ran, as a sentence.
std::string ExtentSentence(const CampaignSummary& summary);
/// "410 seeds in 125.0 s with 2 jobs: 3.28 seeds/s", without an earlier part that was resumed.
std::string ThroughputText(const CampaignSummary& summary);
/// "canaries: 2 of 3 caught".
std::string CanariesText(const CampaignSummary& summary);
/// "crash sweeps: 3 of 40 rare procedures begun, 31 steps swept and 9 left in them; ...", over all shards.
std::string SweepsText(const CampaignSummary& summary);
/// "new", "known", "regressed" or "excused until DATE".
std::string StandingOf(const CampaignSummary& summary, const TrackedFailure& failure);
/// The failures that no fresh seed showed, but that are worth a line: open, quiet, or gone with this run.
std::vector<const TrackedFailure*> FailuresWithoutSeeds(const CampaignSummary& summary);
/// The lines that repeat the replays of this failure that failed in this run.
std::vector<std::string> FailedReplayCommands(const CampaignSummary& summary, const TrackedFailure& failure);
/// The command that replays the failure by its id. Empty if it is not in a history, or needs more than one run of the
/// simulator.
std::string ReplayByIdLine(const CampaignSummary& summary, const TrackedFailure& failure);

/// For the terminal: the verdict, the failures, what did not run, the details, and the verdict again.
std::string ToText(const CampaignSummary& summary);
/// One HTML page without external parts.
std::string ToHtml(const CampaignSummary& summary);
/// JUnit's XML: a suite per scenario, a case per seed, a suite of the replays, and one of the pipeline's own checks.
std::string ToJunit(const CampaignSummary& summary);

}  // namespace orrery::faults
