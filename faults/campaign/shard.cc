#include "faults/campaign/shard.h"

#include <fmt/core.h>

#include <algorithm>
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
  json canaries = json::array();
  for (const std::string& line : shard.canaries) canaries.push_back(json::parse(line, nullptr, false));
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
                       {"canaries", canaries},
                       {"shrunk", shrunk},
                       {"replays", ReplaysJson(shard.replays)}});
}

Result<ShardRecord> ReadShardRecord(const std::string& folder) {
  const std::string file = folder + "/" + ShardRecord::kFileName;
  ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadWholeFile(file));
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
  for (const JsonReader& canary : reader.Objects("canaries")) {
    shard.canaries.push_back(canary.json().dump());
    if (!ParseResultLine(shard.canaries.back()).ok()) reader.Complain("canaries", "must hold the results of runs");
  }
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
