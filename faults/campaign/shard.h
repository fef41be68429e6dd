#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/groups.h"
#include "faults/campaign/history/run_record.h"
#include "faults/campaign/sweep_tally.h"
#include "faults/capsule/capsule.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// The index of this machine among those of a campaign. A campaign on one machine is shard 0 of 1.
struct ShardNumber {
  static constexpr uint64_t kCountMax = 1000;

  uint64_t index = 0;
  uint64_t count = 1;
};
/// "2/8". kInvalidArgument says what is wrong.
Result<ShardNumber> ParseShardNumber(std::string_view text);

/// kInvalidArgument unless the name can be that of a file on any system, and a word in any shell.
Status CheckRunName(std::string_view name);
/// From 1 to 10^15, so that programs that read JSON's numbers as doubles get every seed right.
uint64_t FirstSeedOfRun(std::string_view name);

/// A range of consecutive seeds, which applies to each scenario.
struct SeedRange {
  uint64_t first = 1;
  uint64_t count = 0;  ///< 0: without end.
};
/// A shard's part of a campaign's seeds. Parts do not overlap, and those of a limited range add up to it. Requires: a
/// limited range has a seed for every shard.
SeedRange SeedsOfShard(SeedRange all, ShardNumber shard);

/// The settings that all shards of a campaign share.
struct CampaignSetup {
  std::string run;
  std::string label;  ///< The date, and the commit or what --label said.
  BuildId build;
  std::string program;                 ///< The hash of orrery-sim.
  std::vector<std::string> scenarios;  ///< Those that should get seeds.
  std::string scenario_hashes;         ///< A line for each file that the seeds and the canaries depend on.
  std::string mix;                     ///< "everything:2, registers:1".
  std::vector<std::string> command;    ///< The user's program, which runs under `serve`; empty: none.
  SeedRange seeds;
  uint64_t double_run_every = 0;
  uint64_t shard_count = 1;
  std::string load_option;    ///< LoadOption(), for lines to paste.
  std::string folder_option;  ///< FolderOption(), likewise.
};

/// What keeps the results of two shards from adding up, such as "different scenarios". Empty if nothing does.
std::string DifferenceBetween(const CampaignSetup& a, const CampaignSetup& b);

enum class ShardEnding : uint8_t {
  kRunning,  ///< Or killed.
  kInterrupted,
  kFinished,
};

/// The content of shard.json, which holds the facts about a shard that its results.jsonl lacks.
struct ShardRecord {
  static constexpr const char* kFileName = "shard.json";

  CampaignSetup setup;
  uint64_t index = 0;
  ShardEnding ending = ShardEnding::kRunning;
  std::string stopped;  ///< Why it started no more seeds before its time, or empty.
  bool scenarios_changed = false;
  uint64_t result_lines = 0;  ///< Of results.jsonl, once the shard has ended.
  uint64_t jobs = 0;
  double wall_seconds = 0;
  std::vector<std::string> canaries;     ///< Lines like those of results.jsonl.
  std::vector<MinimalRun> minimal_runs;  ///< The file does not hold the paths of their capsules.
  std::vector<ExampleReplay> replays;
  SweepTally sweeps;  ///< A file of 0.4.0 has none.
};

std::string FormatShardRecord(const ShardRecord& shard);
/// Reads shard.json in `folder`. kNotFound if there is none; kCorruption or kVersionMismatch name the file and the key.
Result<ShardRecord> ReadShardRecord(const std::string& folder);
/// Parses the content of the shard.json in `folder`, with the errors of ReadShardRecord. Pure.
Result<ShardRecord> ParseShardRecord(std::string_view text, const std::string& folder);

}  // namespace orrery::faults
