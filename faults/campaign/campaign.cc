#include "faults/campaign/campaign.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <optional>

#include "faults/campaign/campaign_setup.h"
#include "faults/campaign/conclusion.h"
#include "faults/campaign/crash_sweeps.h"
#include "faults/campaign/history/history_step.h"
#include "faults/campaign/history/ledger_file.h"
#include "faults/campaign/history/replay_step.h"
#include "faults/campaign/progress.h"
#include "faults/campaign/report/escape.h"
#include "faults/campaign/report/summary.h"
#include "faults/campaign/results_folder.h"
#include "faults/campaign/seed_runner.h"
#include "faults/campaign/shrink_step.h"
#include "faults/campaign/view_step.h"
#include "faults/capsule/scratch_folder.h"
#include "faults/process/interrupt.h"
#include "faults/process/worker_pool.h"
#include "faults/run/count_text.h"
#include "faults/scenario/generator.h"
#include "faults/scenario/scenario.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;
using Clock = std::chrono::steady_clock;  // lint: allow(clock) the harness measures real time

constexpr std::chrono::milliseconds kPatience{250};
constexpr const char* kLedgeredName = "ledgered";
/// Of --minutes, for replaying the failures that are not gone, and then those that are.
constexpr double kReplayShare = 0.2;
constexpr double kGoneReplayShare = 0.1;

/// What a night of an earlier campaign showed.
Result<Night> ReadNight(const std::string& path) {
  std::error_code none;
  const std::string file = std::filesystem::is_directory(path, none) ? path + "/results.jsonl" : path;
  ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadWholeFile(file));
  Night night{.label = path, .seeds = 0, .failures = {}};
  ORRERY_RETURN_IF_ERROR(
      ParseResults(text, file, [&](const SeedResult& result, uint64_t) { AddToNight(night, result); }).status());
  return night;
}

Result<Schedule> ScheduleOf(const CampaignOptions& options, SeedRange all, ShardNumber shard,
                            const std::vector<RunRecord>& earlier) {
  const std::vector<ScenarioShare> shares = InOrderOfNeed(options.shares, earlier, shard);
  const SeedRange seeds = SeedsOfShard(all, shard);
  Schedule schedule(shares, seeds.first, seeds.count);
  for (const ScenarioShare& share : shares) {
    ORRERY_ASSIGN_OR_RETURN(Scenario pool, LoadScenario(share.scenario, options.scenario_folder));
    if (!pool.generation) continue;
    schedule.Select(share.scenario, [pool = std::move(pool)](uint64_t seed) { return IngredientsOf(pool, seed); });
  }
  return schedule;
}

/// The shards deal out among themselves the canaries that one machine would run.
std::vector<SeedJob> CanariesOf(const CampaignOptions& options, uint64_t first_seed, ShardNumber shard) {
  std::vector<SeedJob> jobs;
  uint64_t dealt = 0;
  for (uint64_t i = 0; i < options.canary_seeds; ++i) {
    for (const std::string& canary : options.canaries) {
      if (dealt++ % shard.count != shard.index) continue;
      jobs.push_back({.scenario = canary, .seed = first_seed + i, .purpose = SeedJob::Purpose::kCanary});
    }
  }
  return jobs;
}

class Campaign {
 public:
  explicit Campaign(const CampaignOptions& options)
      : options_(options), shard_(options.shard.value_or(ShardNumber())), started_(Clock::now()) {}

  ExitCode Run() {
    if (const Status status = Prepare(); !status.ok()) return RefuseCampaign(status);
    Status status = ReplayEarlierFailures();
    if (status.ok()) status = RunSeeds();
    if (!status.ok()) {
      progress_.Print(fmt::format("orrery-sim: {}\nIt ends here, with {} finished.\n", status.ToString(),
                                  CountText(summary_.results.size(), "seed")));
      WriteRecord(ShardEnding::kInterrupted).IgnoreError();  // It only spares a merge its wait.
      return status.code() == StatusCode::kInvalidArgument ? ExitCode::kUsage : ExitCode::kHarness;
    }
    const ShardEnding ending = watch_.interrupted() ? ShardEnding::kInterrupted : ShardEnding::kFinished;
    record_.wall_seconds = Elapsed();
    AddSweepFailures(summary_, sweeps_.Tally());
    FollowUp();
    return Report(ending);
  }

 private:
  Status Prepare() {
    ORRERY_ASSIGN_OR_RETURN(known_, ReadKnownFailures(options_.known_path));
    ORRERY_ASSIGN_OR_RETURN(summary_.setup, ChooseSetup(options_));
    summary_.today = Today();
    summary_.known = known_.failures;
    summary_.notes = options_.warnings;
    for (const std::string& warning : options_.warnings) fmt::print(stderr, "warning: {}\n", warning);
    if (!options_.history.folder.empty()) summary_.scope = SummaryScope::kMerged;
    if (options_.shard) summary_.scope = SummaryScope::kShard;
    record_ = {.setup = summary_.setup, .index = shard_.index, .jobs = options_.jobs};
    ORRERY_RETURN_IF_ERROR(options_.history.folder.empty() ? ReadEarlierNights() : ReadHistory());
    ORRERY_ASSIGN_OR_RETURN(schedule_, ScheduleOf(options_, summary_.setup.seeds, shard_, summary_.earlier));
    if (options_.out.empty() && history_) ORRERY_RETURN_IF_ERROR(scratch_.emplace().status());
    runner_options_ = {.program = OwnProgram(),
                       .scenario_folder = options_.scenario_folder,
                       .double_run_every = options_.double_run_every,
                       .limits = options_.limits,
                       .command = options_.command,
                       .folder = scratch_ ? scratch_->path() : options_.out};
    if (!options_.out.empty()) ORRERY_RETURN_IF_ERROR(BeginResults());
    // A history that cannot be written is better known now than at the end.
    return summary_.scope == SummaryScope::kMerged ? CampaignHistory::Lock(options_.history).status() : Status::Ok();
  }

  Status ReadHistory() {
    const std::string& run = summary_.setup.run;
    ORRERY_ASSIGN_OR_RETURN(history_, ReadHistoryFor(options_.history, summary_.setup));
    summary_.earlier = history_->RunsBefore(run);
    const size_t since = history_->runs().size() - summary_.earlier.size();
    if (since == 0 || (since == 1 && !history_->runs().back().complete)) return Status::Ok();
    return {StatusCode::kAlreadyExists,
            fmt::format("{} holds the run {} already. Begin another, with a new --run and a new --out",
                        options_.history.folder, run)};
  }

  Status ReadEarlierNights() {
    if (!options_.ledger_folder.empty()) {
      ORRERY_ASSIGN_OR_RETURN(ledger_file_, LedgerFile::Open(options_.ledger_folder));
      ORRERY_ASSIGN_OR_RETURN(ledger_, ledger_file_->Read());
      for (const Night& night : ledger_.nights) {
        if (night.label != summary_.setup.label) summary_.earlier.push_back(RunOfNight(night));
      }
      if (options_.repeats_seeds() && !options_.resume) {
        summary_.notes.push_back(
            fmt::format("--seeds alone runs seeds 1 to {} every time, and the ledger counts them again. For new seeds, "
                        "give --first-seed or --run, or use --history.",
                        options_.seeds));
        fmt::print(stderr, "warning: {}\n", summary_.notes.back());
      }
    }
    if (!options_.baselines.empty()) summary_.earlier.clear();
    for (const std::string& path : options_.baselines) {
      ORRERY_ASSIGN_OR_RETURN(const Night night, ReadNight(path));
      summary_.earlier.push_back(RunOfNight(night));
    }
    return Status::Ok();
  }

  Status BeginResults() {
    ORRERY_ASSIGN_OR_RETURN(ResultsFolder folder, ResultsFolder::Open(options_.out));
    folder_.emplace(std::move(folder));
    ORRERY_ASSIGN_OR_RETURN(const uint64_t ledgered_lines, LedgeredLines());
    uint64_t cut_off = 0;
    const auto take = [&](SeedResult result, uint64_t line) {
      if (IsCutOff(result)) {
        ++cut_off;
        schedule_->Repeat(result.scenario, result.seed);
        return;
      }
      schedule_->SkipDone(result.scenario, result.seed, result.spent_seconds);
      Keep(std::move(result), line > ledgered_lines);
    };
    ORRERY_RETURN_IF_ERROR(folder_->Begin(IdentityOf(summary_.setup, shard_), options_.resume, take));
    if (folder_->lines() > 0) {
      // ChooseSetup has refused a record that is there and cannot be read.
      if (const Result<ShardRecord> begun = ReadShardRecord(options_.out); begun.ok()) sweeps_.Resume(begun->sweeps);
      progress_.Print(fmt::format(
          "resumed {}, with {} finished{}\n", summary_.setup.label, CountText(summary_.results.size(), "seed"),
          cut_off == 0 ? "" : fmt::format(" and {} to run again after being cut off", cut_off)));
    }
    return WriteRecord(ShardEnding::kRunning);
  }

  Status WriteRecord(ShardEnding ending) {
    record_.ending = ending;
    record_.sweeps = sweeps_.Tally();
    if (!folder_) return Status::Ok();
    record_.result_lines = folder_->lines();
    return folder_->Write(ShardRecord::kFileName, FormatShardRecord(record_));
  }

  /// How many lines of the results an earlier part of this campaign has told the ledger already.
  Result<uint64_t> LedgeredLines() const {
    const std::string path = folder_->PathOf(kLedgeredName);
    const Result<std::string> text = ReadWholeFile(path);
    if (text.code() == StatusCode::kNotFound || !options_.resume) return uint64_t{0};
    if (!text.ok()) return text.status();
    uint64_t count = 0;
    const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), count);
    if (error != std::errc()) return Status(StatusCode::kCorruption, path + ": is not a number");
    return count;
  }

  Status ReplayEarlierFailures() {
    if (!history_) return Status::Ok();
    for (const bool gone : {false, true}) {
      const double until =
          gone ? Elapsed() + kGoneReplayShare * options_.minutes * 60 : kReplayShare * options_.minutes * 60;
      const auto stop = [&] {
        progress_.Show({.seconds = Elapsed(), .running = options_.jobs});
        return watch_.interrupted() || (options_.minutes > 0 && Elapsed() > until);
      };
      const ReplayPart part{.gone = gone, .shard = shard_.index, .jobs = options_.jobs};
      ORRERY_ASSIGN_OR_RETURN(const std::vector<ExampleReplay> replays,
                              ReplayFailures(*history_, summary_.setup, part, runner_options_, stop));
      record_.replays.insert(record_.replays.end(), replays.begin(), replays.end());
    }
    for (const ExampleReplay& replay : record_.replays) {
      if (replay.outcome != ReplayOutcome::kFailed) continue;
      progress_.Print(PlainLines(fmt::format("FAILED replay of {}: exit {} {}", FailureId(replay.signature),
                                             replay.exit_code, replay.shown)) +
                      ReproLineOf(replay.words));
    }
    return WriteRecord(ShardEnding::kRunning);
  }

  Status RunSeeds() {
    SeedRunner runner(runner_options_);
    const std::vector<SeedJob> canaries = CanariesOf(options_, summary_.setup.seeds.first, shard_);
    size_t next_canary = 0;
    while (!watch_.interrupted()) {
      while (runner.running() < options_.jobs) {
        if (next_canary < canaries.size()) {
          ORRERY_RETURN_IF_ERROR(runner.Begin(canaries[next_canary++]));
          continue;
        }
        const std::optional<SeedJob> job = Enough() ? std::nullopt : NextJob();
        if (!job) break;
        ORRERY_RETURN_IF_ERROR(runner.Begin(*job));
      }
      if (runner.running() == 0) break;
      ORRERY_ASSIGN_OR_RETURN(std::optional<SeedRunner::Finished> finished, runner.WaitAny(kPatience));
      if (finished) ORRERY_RETURN_IF_ERROR(Take(*std::move(finished)));
      progress_.Show({.seconds = Elapsed(),
                      .seeds = summary_.seeds_of_this_part,
                      .failures = failures_,
                      .running = runner.running()});
    }
    runner.KillAll();
    progress_.Clear();
    return Status::Ok();
  }

  std::optional<SeedJob> NextJob() {
    if (std::optional<SeedJob> step = sweeps_.Take()) return step;
    const std::optional<Schedule::Next> next = schedule_->Take();
    if (!next) return std::nullopt;
    return SeedJob{.scenario = next->scenario, .seed = next->seed};
  }

  bool Enough() {
    if (failures_ < options_.failures_max) return options_.minutes > 0 && Elapsed() > options_.minutes * 60;
    record_.stopped = "stopped after " + CountText(failures_, "failure");
    return true;
  }

  double Elapsed() const { return std::chrono::duration<double>(Clock::now() - started_).count(); }

  Status Take(SeedRunner::Finished finished) {
    SeedResult& result = finished.result;
    if (finished.job.purpose == SeedJob::Purpose::kSweep) {
      sweeps_.Done(finished);
      if (!result.ok()) Announce(result);
      if (!result.ok() && !IsCutOff(result)) ++night_for_ledger_.failures[result.signature];
      return WriteRecord(ShardEnding::kRunning);
    }
    const std::string line = ToResultLine(result, finished.report);
    if (finished.job.purpose == SeedJob::Purpose::kCanary) {
      record_.canaries.push_back(line);
      AddSightings(for_ledger_, result);
      AddCanary(summary_, std::move(result));
      return Status::Ok();
    }
    schedule_->Done(result.scenario, result.spent_seconds);
    if (folder_) ORRERY_RETURN_IF_ERROR(folder_->Append(line));
    summary_.seeds_of_this_part += result.finished() ? 1 : 0;
    if (!result.ok()) Announce(result);
    Keep(std::move(result), true);
    return Status::Ok();
  }

  void Announce(const SeedResult& result) {
    const bool excused = ExcuseOf(summary_, result.signature) != nullptr;
    if (!excused) ++failures_;
    const bool first_time = announced_.insert(result.signature).second;
    progress_.Print(PlainLines(fmt::format("{}FAILED {} {}: exit {} {}{}", excused ? "(known) " : "", result.scenario,
                                           SeedText(result), result.exit_code, result.signature,
                                           result.confirmed ? ", confirmed" : "")) +
                    (first_time ? PlainLines(result.words, kQuoteMargin) : "") +
                    ReproLineOf(CommandFor(summary_.setup, result, "")));
  }

  std::string ReproLineOf(const std::string& command) const {
    return PlainLines(fmt::format("repro: {}  # {}", command, ToString(summary_.setup.build)));
  }

  /// What the summary needs of a result, and the ledger if it is new to it: its counts are summed up and dropped.
  void Keep(SeedResult result, bool for_ledger) {
    schedule_->Learn(result.scenario, result.seed, result.probes, result.cpu_seconds);
    if (options_.command.empty()) sweeps_.Learn(result);
    if (for_ledger && !IsCutOff(result)) {
      AddSightings(for_ledger_, result);
      AddToNight(night_for_ledger_, result);
    }
    AddResult(summary_, std::move(result));
  }

  /// Shrinks, records and draws the failures.
  void FollowUp() {
    const auto say = [this](const std::string& line) { progress_.Print(line); };
    const auto stop = [this] { return watch_.interrupted(); };
    const std::vector<SeedResult>& results = summary_.results;
    if (options_.shrink_minutes > 0) {
      record_.minimal_runs =
          ShrinkFailures({.program = runner_options_.program,
                          .scenario_folder = options_.scenario_folder,
                          .out = options_.out,
                          .minutes = options_.shrink_minutes,
                          .jobs = options_.jobs},
                         results, ChooseForShrinking(results, GroupFailures(results, {})), say, stop);
    }
    const Result<std::string> scenarios = ScenarioHashes(options_);
    record_.scenarios_changed = !scenarios.ok() || *scenarios != summary_.setup.scenario_hashes;
    if (record_.scenarios_changed) return;
    const std::vector<FailureGroup> groups = GroupFailures(results, record_.minimal_runs);
    if (summary_.scope != SummaryScope::kPlain) WriteWholeCapsules(runner_options_, results, groups, say, stop);
    if (folder_) WriteFailurePages(runner_options_, results, groups, say, stop);
  }

  ExitCode Report(ShardEnding ending) {
    const Status recorded = WriteRecord(ending);
    summary_.shards = {record_};
    ConclusionOptions conclusion{
        .out = options_.out, .history = options_.history, .watched = WatchedNames(summary_.setup, known_)};
    if (!runner_options_.folder.empty()) conclusion.folders = {runner_options_.folder};
    summary_.run.silent = ledger_.Silent(summary_.sightings, conclusion.watched);
    Status written = Conclude(summary_, conclusion);
    if (written.ok()) written = AddToLedger(conclusion.watched);
    return PrintConclusion(summary_, recorded.ok() ? written : recorded);
  }

  Status AddToLedger(const std::set<std::string>& watched) {
    // A night in which nothing came to its end, or whose seeds do not add up, tells no later one anything.
    const bool counts = summary_.run.complete && !record_.scenarios_changed && night_for_ledger_.seeds > 0;
    if (!ledger_file_ || !counts) return Status::Ok();
    night_for_ledger_.label = summary_.setup.label;
    ORRERY_RETURN_IF_ERROR(ledger_file_->Add(for_ledger_, night_for_ledger_, watched));
    return folder_ ? folder_->Write(kLedgeredName, std::to_string(folder_->lines()) + "\n") : Status::Ok();
  }

  const CampaignOptions& options_;
  ShardNumber shard_;
  InterruptWatch watch_;
  ProgressLine progress_;
  KnownFailures known_;
  SeedRunnerOptions runner_options_;
  std::optional<Schedule> schedule_;
  CrashSweeps sweeps_;
  std::optional<ResultsFolder> folder_;
  std::optional<ScratchFolder> scratch_;    ///< For the history's capsules, if there is no other folder.
  std::optional<CampaignHistory> history_;  ///< As it was when the campaign began.
  std::optional<LedgerFile> ledger_file_;
  Ledger ledger_;  ///< Of --ledger, as it was when the campaign began.
  SightingsByScenario for_ledger_;
  Night night_for_ledger_;
  ShardRecord record_;
  CampaignSummary summary_;
  std::set<std::string> announced_;  ///< Signatures.
  uint64_t failures_ = 0;
  Clock::time_point started_;
};

}  // namespace

ExitCode RunCampaign(const CampaignOptions& options) {
  return Campaign(options).Run();
}

}  // namespace orrery::faults
