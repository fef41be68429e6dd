#include "faults/campaign/merge.h"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <map>

#include "faults/campaign/conclusion.h"
#include "faults/campaign/folders.h"
#include "faults/campaign/history/history_step.h"
#include "faults/campaign/report/summary.h"
#include "faults/campaign/results_folder.h"
#include "faults/campaign/shard.h"
#include "faults/process/interrupt.h"
#include "faults/run/count_text.h"

namespace orrery::faults {
namespace {

using Clock = std::chrono::steady_clock;  // lint: allow(clock) the harness measures real time

struct FoundShard {
  std::string folder;
  ShardRecord record;
};
/// By index.
using FoundShards = std::map<uint64_t, FoundShard>;

/// Adds the shard in `folder`. False if the folder is no shard's.
Result<bool> AddShardIn(const std::string& folder, FoundShards& shards) {
  std::error_code error;
  if (!std::filesystem::is_directory(folder, error)) return false;
  // Asked first, because a shard writes its record before its first result.
  const bool has_results = std::filesystem::file_size(folder + "/" + ResultsFolder::kResultsName, error) > 0 && !error;
  Result<ShardRecord> record = ReadShardRecord(folder);
  if (record.code() == StatusCode::kNotFound && !has_results) return false;
  if (record.code() == StatusCode::kNotFound) {
    return Status(StatusCode::kInvalidArgument,
                  folder + " has results but no shard.json: it was copied in part, or written by 0.3.0 or earlier");
  }
  if (!record.ok()) return record.status();
  if (!shards.empty()) {
    const FoundShard& other = shards.begin()->second;
    if (const std::string difference = DifferenceBetween(other.record.setup, record->setup); !difference.empty()) {
      return Status(StatusCode::kInvalidArgument,
                    fmt::format("{} and {} do not add up: they are shards of {}", other.folder, folder, difference));
    }
  }
  const uint64_t index = record->index;
  const auto [place, is_new] = shards.try_emplace(index, FoundShard{.folder = folder, .record = *std::move(record)});
  if (is_new || std::filesystem::equivalent(place->second.folder, folder, error)) return true;
  return Status(StatusCode::kInvalidArgument,
                fmt::format("{} and {} both hold shard {}", place->second.folder, folder, index));
}

Result<FoundShards> FindShards(const std::vector<std::string>& folders) {
  FoundShards shards;
  for (const std::string& folder : folders) {
    ORRERY_ASSIGN_OR_RETURN(const bool is_shard, AddShardIn(folder, shards));
    std::error_code ignored;
    if (is_shard || !std::filesystem::is_directory(folder, ignored)) continue;
    ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> below, ListFolder(folder));
    for (const std::string& inner : below) ORRERY_RETURN_IF_ERROR(AddShardIn(inner, shards).status());
  }
  return shards;
}

bool AllHaveEnded(const FoundShards& shards) {
  const auto has_ended = [](const auto& entry) { return entry.second.record.ending != ShardEnding::kRunning; };
  return !shards.empty() && shards.size() == shards.begin()->second.record.setup.shard_count &&
         std::all_of(shards.begin(), shards.end(), has_ended);
}

/// A signal ends the wait, and what is there by then is merged.
Result<FoundShards> AwaitShards(const MergeOptions& options) {
  constexpr int kPollMilliseconds = 1000;
  const InterruptWatch watch;
  const Clock::time_point began = Clock::now();
  for (bool first = true;; first = false) {
    ORRERY_ASSIGN_OR_RETURN(FoundShards shards, FindShards(options.folders));
    const bool is_late = std::chrono::duration<double>(Clock::now() - began).count() >= options.wait_minutes * 60;
    if (AllHaveEnded(shards) || is_late || watch.interrupted()) return shards;
    if (first) fmt::print(stderr, "waiting for the shards to end\n");
    poll(nullptr, 0, kPollMilliseconds);
  }
}

Status AddShardResults(CampaignSummary& summary, const FoundShard& shard) {
  const ShardRecord& record = shard.record;
  const std::string file = shard.folder + "/" + ResultsFolder::kResultsName;
  ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadWholeFile(file));
  const SeedRange range = SeedsOfShard(record.setup.seeds, {.index = record.index, .count = record.setup.shard_count});
  uint64_t foreign_line = 0;
  const auto take = [&](SeedResult result, uint64_t line) {
    // A campaign on one machine may have been resumed with fewer seeds.
    const bool is_limited = range.count != 0 && record.setup.shard_count > 1;
    if (result.seed < range.first || (is_limited && result.seed - range.first >= range.count)) foreign_line = line;
    AddResult(summary, std::move(result));
  };
  ORRERY_ASSIGN_OR_RETURN(const ResultsSize size, ParseResults(text, file, take));
  if (record.ending != ShardEnding::kRunning && size.lines != record.result_lines) {
    return {StatusCode::kCorruption, fmt::format("{}: is truncated or was edited: it has {}, and the shard wrote {}",
                                                 file, CountText(size.lines, "whole line"), record.result_lines)};
  }
  if (foreign_line != 0) {
    return {StatusCode::kCorruption, fmt::format("{}:{}: is not a seed of shard {}", file, foreign_line, record.index)};
  }
  for (const MinimalRun& run : record.minimal_runs) {
    ORRERY_ASSIGN_OR_RETURN(const std::string capsule, ReadWholeFile(run.capsule));
    if (capsule.find("\n[end]") == std::string::npos) return {StatusCode::kCorruption, run.capsule + ": is truncated"};
  }
  for (const std::string& line : record.canaries) {
    ORRERY_ASSIGN_OR_RETURN(SeedResult canary, ParseResultLine(line));
    AddCanary(summary, std::move(canary));
  }
  AddSweepFailures(summary, record.sweeps);
  summary.shards.push_back(record);
  return Status::Ok();
}

/// The ledger forgets the probes that the program which writes it does not have.
Status CheckOwnBuild(const BuildId& shards) {
  BuildId own = ThisBuild();
  own.modules = shards.modules;
  if (own == shards) return Status::Ok();
  return {StatusCode::kInvalidArgument,
          fmt::format("the shards ran {}, and this is {}. Only their build may write the history", ToString(shards),
                      ToString(ThisBuild()))};
}

/// Reads and checks everything, and writes nothing but the folder for the reports.
Status PrepareMerge(const MergeOptions& options, const KnownFailures& known, const FoundShards& shards,
                    CampaignSummary& summary, ConclusionOptions& conclusion) {
  summary.scope = SummaryScope::kMerged;
  summary.setup = shards.begin()->second.record.setup;
  summary.today = Today();
  summary.known = known.failures;
  conclusion = {.out = options.out, .history = options.history, .watched = WatchedNames(summary.setup, known)};
  if (!options.history.folder.empty()) {
    ORRERY_RETURN_IF_ERROR(CheckOwnBuild(summary.setup.build));
    ORRERY_RETURN_IF_ERROR(ReadHistoryFor(options.history, summary.setup).status());
  }
  for (const auto& [index, shard] : shards) {
    ORRERY_RETURN_IF_ERROR(AddShardResults(summary, shard));
    conclusion.folders.push_back(shard.folder);
  }
  for (const SeedResult& result : summary.results) {
    summary.seeds_of_this_part += result.finished() && result.crash_at.empty() ? 1 : 0;
  }
  return options.out.empty() ? Status::Ok() : MakeFolder(options.out);
}

}  // namespace

sim::ExitCode MergeShards(const MergeOptions& options) {
  const Result<KnownFailures> known = ReadKnownFailures(options.known_path);
  if (!known.ok()) return RefuseCampaign(known.status());
  if (!options.history.folder.empty() && options.wait_minutes > 0) {
    // Said now, and not after hours of waiting.
    if (const Status there = CampaignHistory::Read(options.history).status(); !there.ok()) return RefuseCampaign(there);
  }
  const Result<FoundShards> shards = AwaitShards(options);
  if (!shards.ok()) return RefuseCampaign(shards.status());
  if (shards->empty()) {
    fmt::print(stderr, "orrery-sim: there is no shard in {}\n", fmt::join(options.folders, ", "));
    return sim::ExitCode::kUndecided;
  }
  CampaignSummary summary;
  ConclusionOptions conclusion;
  const Status prepared = PrepareMerge(options, *known, *shards, summary, conclusion);
  if (!prepared.ok()) return RefuseCampaign(prepared);
  const Status written = Conclude(summary, conclusion);
  return PrintConclusion(summary, written);
}

}  // namespace orrery::faults
