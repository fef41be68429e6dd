#include "faults/campaign/history/history_step.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "faults/campaign/folders.h"
#include "faults/campaign/follow_up.h"
#include "faults/capsule/files.h"
#include "faults/run/count_text.h"

namespace orrery::faults {
namespace {

/// Limits that keep a history small. Of a larger run only the seed is kept.
constexpr size_t kWholeCapsuleBytesMax = size_t{1} << 20;
constexpr size_t kStoryBytesMax = size_t{16} << 10;

/// The first line that git prints.
Result<std::string> AskGit(const std::string& repository, const std::vector<std::string>& words) {
  std::vector<std::string> command = {"/usr/bin/env", "git", "-C", repository};
  command.insert(command.end(), words.begin(), words.end());
  ORRERY_ASSIGN_OR_RETURN(const WorkerResult git, RunChild(command, {.wall_seconds = 60}, [] { return false; }));
  if (git.signal == 0 && git.exit_code == 0) return git.output.substr(0, git.output.find('\n'));
  return Status(StatusCode::kInvalidArgument,
                fmt::format("--repository {}: {}", repository, git.errors.substr(0, git.errors.find('\n'))));
}

Result<std::string> HeadOf(const std::string& repository) {
  ORRERY_ASSIGN_OR_RETURN(const std::string head, AskGit(repository, {"rev-parse", "--verify", "HEAD"}));
  return head.substr(0, 12);
}

/// Notes, for each failure that is not gone, a commit after its last sighting whose message names its id.
void FindFixes(const std::string& repository, CampaignSummary& summary) {
  for (const TrackedFailure& failure : TrackFailures(summary.earlier)) {
    if (failure.state() == FailureState::kGone) continue;
    const std::string& seen = summary.earlier[failure.last_run].commit;
    const std::string hash = seen.substr(0, seen.find('+'));  // Without "+changes".
    const bool is_hash = !hash.empty() && hash.find_first_not_of("0123456789abcdef") == std::string::npos;
    const Result<std::string> fix =
        is_hash ? AskGit(repository, {"log", "--max-count=1", "--format=%H", "--no-show-signature",
                                      "--grep=" + failure.id, hash + "..HEAD", "--"})
                : Status(StatusCode::kInvalidArgument, "no commit");
    if (!fix.ok()) {
      summary.notes.push_back(
          fmt::format("Failure {} was last seen at {}, which is not a commit in {}, so no later "
                      "commit can be found that names it.",
                      failure.id, seen, repository));
    } else if (!fix->empty()) {
      summary.run.fixes[failure.signature] = fix->substr(0, 12);
    }
  }
}

/// A new example, with the contents of its files.
struct FoundExample {
  FailureExample example;
  std::string capsule;
  std::string story;
};

/// One for each shrunk kind of the group; if nothing was shrunk, its cheapest seed.
std::vector<FoundExample> ExamplesIn(const CampaignSummary& summary, const FailureGroup& group,
                                     const std::vector<std::string>& folders) {
  std::vector<FoundExample> examples;
  for (const FailureKind& kind : group.kinds) {
    const bool shrunk = !kind.capsule.empty();
    if (!shrunk && !examples.empty()) continue;
    const SeedResult& result = summary.results[kind.seeds.front()];
    const std::string stem = FileStemOf(result.scenario, result.seed);
    const std::string path = shrunk ? kind.capsule : FindInFolders(folders, stem + kWholeCapsuleEnding);
    std::string capsule = ReadWholeFile(path).value_or("");
    ExampleForm form = shrunk ? ExampleForm::kShrunk : ExampleForm::kWhole;
    if (capsule.empty() || capsule.size() > kWholeCapsuleBytesMax) {
      form = summary.setup.command.empty() ? ExampleForm::kSeed : ExampleForm::kServed;
    }
    examples.push_back({.example = {.name = fmt::format("{}-{}", summary.setup.run, stem),
                                    .form = form,
                                    .run = summary.setup.run,
                                    .build = summary.setup.build,
                                    .scenario = result.scenario,
                                    .seed = result.seed,
                                    .command = CommandFor(summary.setup, result, ""),
                                    .crash_at = result.crash_at},
                        .capsule = std::move(capsule),
                        .story = (kind.story.empty() ? result.words : kind.story).substr(0, kStoryBytesMax)});
  }
  return examples;
}

Status AddRunWithExamples(CampaignHistory& history, const CampaignSummary& summary,
                          const std::vector<std::string>& folders) {
  const std::vector<TrackedFailure> earlier = TrackFailures(summary.earlier);
  RunRecord run = summary.run;
  std::map<std::string, std::string> files;
  for (const FailureGroup& group : summary.groups) {
    const std::vector<FoundExample> found = ExamplesIn(summary, group, folders);
    std::vector<FailureExample> candidates;
    for (const FoundExample& one : found) candidates.push_back(one.example);
    const TrackedFailure* const before = FindFailure(earlier, group.signature);
    const std::vector<FailureExample> kept = ChooseExamples(before, run, candidates);
    if (before != nullptr && kept == before->examples) continue;
    run.failures.at(group.signature).examples = kept;
    for (const FoundExample& one : found) {
      if (std::find(kept.begin(), kept.end(), one.example) == kept.end()) continue;
      files[CampaignHistory::StoryOf(group.signature, one.example)] = one.story;
      if (one.example.has_capsule()) files[CampaignHistory::CapsuleOf(group.signature, one.example)] = one.capsule;
    }
  }
  return history.AddRun(std::move(run), files);
}

/// Gives the summary what it needs to know of the past.
void TakePast(CampaignSummary& summary, const CampaignHistory& history, const HistoryOptions& options,
              const std::set<std::string>& existing) {
  summary.earlier = history.RunsBefore(summary.setup.run);
  const size_t position = summary.earlier.size();
  if (position < history.runs().size() && history.runs()[position].complete) {
    // The ledger includes this run by now, and the repository may have moved on.
    const RunRecord& recorded = history.runs()[position];
    summary.run.commit = recorded.commit;
    summary.run.silent = recorded.silent;
    summary.run.fixes = recorded.fixes;
    return;
  }
  summary.run.silent = history.ledger().Silent(summary.sightings, existing);
  if (options.repository.empty()) return;
  summary.run.commit = HeadOf(options.repository).value_or("");
  FindFixes(options.repository, summary);
}

Result<std::string> RecordRun(CampaignHistory& history, CampaignSummary& summary,
                              const std::vector<std::string>& folders, const std::set<std::string>& existing) {
  const RunRecord& run = summary.run;
  const size_t position = history.PositionOf(run.name);
  const bool is_latest = position + 1 >= history.runs().size();
  const RunRecord* const recorded = position < history.runs().size() ? &history.runs()[position] : nullptr;
  const bool has_grown =
      recorded != nullptr && !recorded->complete && (run.complete || run.SeedsOf() > recorded->SeedsOf());
  if (recorded == nullptr || (is_latest && has_grown)) {
    ORRERY_RETURN_IF_ERROR(AddRunWithExamples(history, summary, folders));
  } else {
    summary.notes.push_back(fmt::format("The history holds the run {} already, with {}, and keeps that record.",
                                        run.name, CountText(recorded->SeedsOf(), "seed")));
  }
  if (is_latest && run.complete) ORRERY_RETURN_IF_ERROR(history.AddToLedger(summary.sightings, existing));
  ORRERY_RETURN_IF_ERROR(history.Refresh());
  std::vector<RunRecord> runs = history.runs();
  runs.resize(position + 1);
  return FailureListJson(history, runs);
}

}  // namespace

std::vector<FailureExample> ChooseExamples(const TrackedFailure* before, const RunRecord& run,
                                           const std::vector<FailureExample>& found) {
  std::vector<FailureExample> failing;
  std::vector<FailureExample> passing;
  for (size_t i = 0; before != nullptr && i < before->examples.size(); ++i) {
    const ExampleReplay* const replay = run.ReplayOf(before->signature, before->examples[i].name);
    const bool passed = replay != nullptr &&
                        (replay->outcome == ReplayOutcome::kPassed || replay->outcome == ReplayOutcome::kImpossible);
    (passed || before->state() == FailureState::kGone ? passing : failing).push_back(before->examples[i]);
  }
  for (const FailureExample& example : found) {
    // One that was not shrunk is kept only if it has more to offer than those that still fail.
    const bool is_better = std::all_of(failing.begin(), failing.end(),
                                       [&](const FailureExample& other) { return example.form < other.form; });
    if (example.form == ExampleForm::kShrunk || is_better) failing.push_back(example);
  }
  std::stable_sort(failing.begin(), failing.end(),
                   [](const FailureExample& a, const FailureExample& b) { return a.form < b.form; });
  failing.insert(failing.end(), passing.begin(), passing.end());
  std::vector<FailureExample> kept;
  bool has_whole = false;
  for (const FailureExample& example : failing) {
    const bool whole = example.form == ExampleForm::kWhole;
    if (kept.size() < kExamplesMax && !(whole && has_whole)) kept.push_back(example);
    has_whole = has_whole || whole;
  }
  return kept;
}

Result<CampaignHistory> ReadHistoryFor(const HistoryOptions& options, const CampaignSetup& setup) {
  ORRERY_ASSIGN_OR_RETURN(CampaignHistory history, CampaignHistory::Read(options));
  if (!options.repository.empty()) ORRERY_RETURN_IF_ERROR(HeadOf(options.repository).status());
  const size_t position = history.PositionOf(setup.run);
  if (position == history.runs().size() || history.runs()[position].program == setup.program) return history;
  return Status(StatusCode::kInvalidArgument,
                fmt::format("{} holds a run {} that another program made ({}). Give each run a name of its own",
                            options.folder, setup.run, ToString(history.runs()[position].build)));
}

Result<std::string> FinishIntoHistory(CampaignSummary& summary, const HistoryOptions& options,
                                      const std::vector<std::string>& folders, const std::set<std::string>& existing) {
  const Result<FileLock> lock = CampaignHistory::Lock(options);
  Result<CampaignHistory> history = lock.ok() ? ReadHistoryFor(options, summary.setup) : lock.status();
  if (history.ok()) TakePast(summary, *history, options, existing);
  FinishSummary(summary, existing);
  if (!history.ok()) return history.status();
  if (summary.scenarios_changed()) return std::string();
  return RecordRun(*history, summary, folders, existing);
}

}  // namespace orrery::faults
