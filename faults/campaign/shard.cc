#include "faults/campaign/shard.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>

#include "faults/campaign/follow_up.h"
#include "faults/campaign/history/record_json.h"
#include "faults/campaign/json_reader.h"
#include "faults/capsule/files.h"
#include "faults/capsule/plain_text.h"
#include "runtime/base/assert.h"
#include "runtime/base/random.h"

namespace orrery::faults {
namespace {

using nlohmann::json;

constexpr int kShardVersion = 1;
/// Between the first seeds of two shards that run for a time. No machine runs so many seeds of a scenario.
constexpr uint64_t kSeedsBetweenShards = 1'000'000'000;

/// In the order of ShardEnding.
std::vector<std::string_view> EndingNames() {
  return {"running", "interrupted", "finished"};
}

json SetupJson(const CampaignSetup& setup) {
  return {{"run", setup.run},
          {"label", setup.label},
          {"build", BuildJson(setup.build)},
          {"program", setup.program},
          {"scenarios", setup.scenarios},
          {"scenario_hashes", setup.scenario_hashes},
          {"mix", setup.mix},
          {"command", setup.command},
          {"first_seed", setup.seeds.first},
          {"seeds", setup.seeds.count},
          {"double_run_every", setup.double_run_every},
          {"shards", setup.shard_count},
          {"load_option", setup.load_option},
          {"folder_option", setup.folder_option}};
}

CampaignSetup ReadSetup(JsonReader reader) {
  CampaignSetup setup{.run = reader.Text("run"),
                      .label = reader.Text("label"),
                      .build = reader.Build("build"),
                      .program = reader.Text("program"),
                      .scenarios = reader.Texts("scenarios"),
                      .scenario_hashes = reader.Text("scenario_hashes"),
                      .mix = reader.Text("mix"),
                      .command = reader.Texts("command"),
                      .seeds = {.first = reader.Count("first_seed"), .count = reader.Count("seeds")},
                      .double_run_every = reader.Count("double_run_every"),
                      .shard_count = reader.Count("shards"),
                      .load_option = reader.Text("load_option"),
                      .folder_option = reader.Text("folder_option")};
  if (const Status name = CheckRunName(setup.run); !name.ok()) reader.Complain("run", name.message());
  const bool enough_seeds = setup.seeds.count == 0 || setup.seeds.count >= setup.shard_count;
  if (setup.shard_count > ShardNumber::kCountMax || !enough_seeds) {
    reader.Complain("shards",
                    fmt::format("must be at most {}, and at most the number of seeds", ShardNumber::kCountMax));
  }
  return setup;
}

json ResultsJson(const std::vector<std::string>& lines) {
  json results = json::array();
  for (const std::string& line : lines) results.push_back(json::parse(line, nullptr, false));
  return results;
}

std::vector<std::string> ReadResults(JsonReader& reader, const std::string& key) {
  std::vector<std::string> lines;
  for (const JsonReader& result : reader.Objects(key)) {
    lines.push_back(result.json().dump());
    if (!ParseResultLine(lines.back()).ok()) reader.Complain(key, "must hold the results of runs");
  }
  return lines;
}

json SweepsJson(const SweepTally& sweeps) {
  return {{"procedures", sweeps.procedures},
          {"runs", sweeps.runs},
          {"spent_seconds", sweeps.spent_seconds},
          {"failures", ResultsJson(sweeps.failures)}};
}

SweepTally ReadSweeps(JsonReader reader) {
  SweepTally sweeps{.runs = reader.Count("runs"),
                    .spent_seconds = reader.Number("spent_seconds"),
                    .failures = ReadResults(reader, "failures")};
  JsonReader procedures = reader.Object("procedures");
  for (const auto& [probe, crashes] : procedures.json().items()) {
    if (crashes.is_array() && std::all_of(crashes.begin(), crashes.end(), std::mem_fn(&json::is_number_unsigned))) {
      crashes.get_to(sweeps.procedures[probe]);
    } else {
      procedures.Complain(probe, "must be a list of counts");
    }
  }
  return sweeps;
}

}  // namespace

Result<ShardNumber> ParseShardNumber(std::string_view text) {
  const size_t slash = std::min(text.find('/'), text.size());
  const std::optional<uint64_t> index = NumberBehind("", text.substr(0, slash));
  const std::optional<uint64_t> count = NumberBehind("/", text.substr(slash));
  if (!index || !count || *count == 0 || *count > ShardNumber::kCountMax) {
    return Status(
        StatusCode::kInvalidArgument,
        fmt::format("\"{}\" is not INDEX/COUNT, such as 0/8, with a count from 1 to {}", text, ShardNumber::kCountMax));
  }
  if (*index < *count) return ShardNumber{.index = *index, .count = *count};
  return Status(StatusCode::kInvalidArgument,
                fmt::format("there is no shard {}: shards are numbered from 0 to {}", text, *count - 1));
}

Status CheckRunName(std::string_view name) {
  constexpr size_t kLengthMax = 100;
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  const bool plain = name.find_first_not_of(kLetters) == std::string_view::npos && !name.starts_with('.');
  if (plain && !name.empty() && name.size() <= kLengthMax) return Status::Ok();
  return {StatusCode::kInvalidArgument,
          fmt::format("a run's name has 1 to {} letters, digits, dots, dashes and underscores, and does not begin with "
                      "a dot",
                      kLengthMax)};
}

uint64_t FirstSeedOfRun(std::string_view name) {
  return 1 + Hash64(name) % 1'000'000'000'000'000;
}

SeedRange SeedsOfShard(SeedRange all, ShardNumber shard) {
  if (all.count == 0) return {.first = all.first + shard.index * kSeedsBetweenShards, .count = 0};
  ORRERY_ASSERT(all.count >= shard.count);
  const uint64_t each = all.count / shard.count;
  const uint64_t longer = all.count % shard.count;  // So many shards have one seed more.
  return {.first = all.first + shard.index * each + std::min(shard.index, longer),
          .count = each + (shard.index < longer ? 1 : 0)};
}

std::string DifferenceBetween(const CampaignSetup& a, const CampaignSetup& b) {
  if (a.run != b.run) return fmt::format("different runs ({} and {})", a.run, b.run);
  if (a.program != b.program || a.build != b.build) {
    return fmt::format(
        "different programs ({}, file hash {}; and {}, file hash {}). Build orrery-sim once for all shards",
        ToString(a.build), a.program, ToString(b.build), b.program);
  }
  if (a.scenario_hashes != b.scenario_hashes) return "different scenarios";
  if (a.command != b.command) return "different commands under serve";
  if (a.shard_count != b.shard_count) {
    return fmt::format("different numbers of shards ({} and {})", a.shard_count, b.shard_count);
  }
  if (a.seeds.first != b.seeds.first || a.seeds.count != b.seeds.count) return "different --first-seed or --seeds";
  return a.double_run_every == b.double_run_every ? "" : "different shares of double runs";
}

std::string FormatShardRecord(const ShardRecord& shard) {
  json shrunk = json::array();
  for (const MinimalRun& run : shard.minimal_runs) {
    shrunk.push_back({{"scenario", run.scenario},
                      {"seed", run.seed},
                      {"kinds", run.kinds},
                      {"hint", run.hint},
                      {"story", run.story}});
  }
  return JsonFileText({{"version", kShardVersion},
                       {"campaign", SetupJson(shard.setup)},
                       {"index", shard.index},
                       {"ending", EndingNames().at(static_cast<size_t>(shard.ending))},
                       {"stopped", shard.stopped},
                       {"scenarios_changed", shard.scenarios_changed},
                       {"result_lines", shard.result_lines},
                       {"jobs", shard.jobs},
                       {"wall_seconds", shard.wall_seconds},
                       {"canaries", ResultsJson(shard.canaries)},
                       {"sweeps", SweepsJson(shard.sweeps)},
                       {"shrunk", shrunk},
                       {"replays", ReplaysJson(shard.replays)}});
}

Result<ShardRecord> ReadShardRecord(const std::string& folder) {
  ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadWholeFile(folder + "/" + ShardRecord::kFileName));
  return ParseShardRecord(text, folder);
}

Result<ShardRecord> ParseShardRecord(std::string_view text, const std::string& folder) {
  const std::string file = folder + "/" + ShardRecord::kFileName;
  ORRERY_ASSIGN_OR_RETURN(const json root, ParseVersionedObject(text, file, kShardVersion));
  Status error;
  JsonReader reader(root, file + ": ", error);
  ShardRecord shard{.setup = ReadSetup(reader.Object("campaign")),
                    .index = reader.Count("index"),
                    .ending = static_cast<ShardEnding>(reader.Choice("ending", EndingNames())),
                    .stopped = reader.Text("stopped"),
                    .scenarios_changed = reader.Flag("scenarios_changed"),
                    .result_lines = reader.Count("result_lines"),
                    .jobs = reader.Count("jobs"),
                    .wall_seconds = reader.Number("wall_seconds"),
                    .replays = ReadReplays(reader)};
  if (shard.index >= shard.setup.shard_count) reader.Complain("index", "must be below campaign.shards");
  shard.canaries = ReadResults(reader, "canaries");
  if (root.contains("sweeps")) shard.sweeps = ReadSweeps(reader.Object("sweeps"));
  for (JsonReader& shrunk : reader.Objects("shrunk")) {
    MinimalRun run{.scenario = shrunk.Text("scenario"),
                   .seed = shrunk.Count("seed"),
                   .kinds = shrunk.Texts("kinds"),
                   .hint = shrunk.Text("hint"),
                   .story = shrunk.Text("story")};
    run.capsule = folder + "/" + FileStemOf(run.scenario, run.seed) + kCapsuleEnding;
    shard.minimal_runs.push_back(std::move(run));
  }
  if (!error.ok()) return error;
  return shard;
}

}  // namespace orrery::faults
