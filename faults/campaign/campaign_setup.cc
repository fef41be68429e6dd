#include "faults/campaign/campaign_setup.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <vector>

#include "faults/campaign/history/known_failures.h"
#include "faults/capsule/capsule.h"
#include "faults/capsule/files.h"
#include "faults/module/module.h"
#include "faults/scenario/scenario.h"
#include "faults/scenario/scenario_text.h"
#include "runtime/base/random.h"

namespace orrery::faults {
namespace {

/// A short name of the sources this program is made of.
std::string ThisCommit() {
  const BuildId build = ThisBuild();
  return build.commit.substr(0, 12) + (build.patch.empty() ? "" : "+changes");
}

/// Read in pieces, because the file has over 100 MB.
Result<std::string> HashOfOwnProgram() {
  std::ifstream file(OwnProgram(), std::ios::binary);
  std::string piece(size_t{256} << 10, '\0');
  uint64_t hash = 0;
  while (file.read(piece.data(), static_cast<std::streamsize>(piece.size())) || file.gcount() > 0) {
    hash = Hash64(std::string_view(piece).substr(0, static_cast<size_t>(file.gcount())), hash);
  }
  if (!file.eof()) return Status(StatusCode::kIoError, "cannot read " + OwnProgram());
  return fmt::format("{:016x}", hash);
}

std::string RandomRunName() {
  const auto now = std::chrono::system_clock::now();  // lint: allow(clock) no two campaigns shall have the same seeds
  const uint64_t word =
      HashCombine(static_cast<uint64_t>(now.time_since_epoch().count()), static_cast<uint64_t>(getpid()));
  return fmt::format("{}-{:08x}", Today(), word >> 32);
}

Status NameRun(const CampaignOptions& options, CampaignSetup& setup) {
  setup.run = options.run.empty() ? RandomRunName() : options.run;
  setup.label = DateText(Today()) + " " + (options.label.empty() ? ThisCommit() : options.label);
  setup.seeds = {.first = options.repeats_seeds() ? 1 : FirstSeedOfRun(setup.run), .count = options.seeds};
  if (options.resume) {
    const Result<ShardRecord> begun = ReadShardRecord(options.out);
    if (!begun.ok() && begun.code() != StatusCode::kNotFound) return begun.status();
    if (begun.ok()) setup.label = begun->setup.label;
    if (begun.ok() && options.run.empty()) {
      setup.run = begun->setup.run;
      setup.seeds.first = begun->setup.seeds.first;
    }
  }
  setup.seeds.first = options.first_seed.value_or(setup.seeds.first);
  if (options.seeds == 0 || setup.seeds.first <= UINT64_MAX - (options.seeds - 1)) return Status::Ok();
  return {StatusCode::kInvalidArgument, "--first-seed and --seeds: seeds end at 18446744073709551615"};
}

}  // namespace

Result<std::string> ScenarioHashes(const CampaignOptions& options) {
  std::string text;
  std::vector<std::string> scenarios = options.canaries;
  for (const ScenarioShare& share : options.shares) scenarios.push_back(share.scenario);
  for (const std::string& name : scenarios) {
    const std::filesystem::path path = ScenarioPath(name, options.scenario_folder);
    ORRERY_ASSIGN_OR_RETURN(std::string content, ReadWholeFile(path.string()));
    content = WholeScenarioText(content);
    const Result<Scenario> scenario = LoadScenario(name, options.scenario_folder);
    if (scenario.ok()) content += scenario->config_text;
    if (scenario.ok() && scenario->generation && !scenario->generation->from.empty()) {
      ORRERY_ASSIGN_OR_RETURN(const std::string pool,
                              ReadWholeFile(ScenarioPath(scenario->generation->from, path.parent_path().string())));
      content += WholeScenarioText(pool);
    }
    text += fmt::format("scenario {} {:016x}\n", name, Hash64(content));
  }
  return text;
}

Result<CampaignSetup> ChooseSetup(const CampaignOptions& options) {
  CampaignSetup setup{.build = ThisBuild(),
                      .command = options.command,
                      .double_run_every = options.double_run_every,
                      .shard_count = options.shard.value_or(ShardNumber()).count,
                      .load_option = LoadOption(),
                      .folder_option = options.folder_option};
  ORRERY_RETURN_IF_ERROR(NameRun(options, setup));
  ORRERY_ASSIGN_OR_RETURN(setup.program, HashOfOwnProgram());
  ORRERY_ASSIGN_OR_RETURN(setup.scenario_hashes, ScenarioHashes(options));
  for (const ScenarioShare& share : options.shares) {
    setup.scenarios.push_back(share.scenario);
    setup.mix += fmt::format("{}{}:{}", setup.mix.empty() ? "" : ", ", share.scenario, share.weight);
  }
  return setup;
}

std::string IdentityOf(const CampaignSetup& setup, ShardNumber shard) {
  return fmt::format("program {} {}\nshard {}/{}\nfirst seed {}\ndouble run {}\ncommand {}\n{}", setup.program,
                     setup.build.modules, shard.index, shard.count, SeedsOfShard(setup.seeds, shard).first,
                     setup.double_run_every, fmt::join(setup.command, " "), setup.scenario_hashes);
}

}  // namespace orrery::faults
