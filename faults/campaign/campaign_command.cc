#include "faults/campaign/campaign_command.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <memory>
#include <optional>

#include "faults/campaign/campaign.h"
#include "faults/campaign/merge.h"
#include "faults/campaign/verify_fix.h"
#include "faults/commands/amount_check.h"
#include "faults/process/worker_pool.h"
#include "faults/scenario/scenario.h"
#include "faults/scenario/scenario_folder.h"
#include "faults/scenario/servable.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;

/// What stands on the command line, before it is understood.
struct CampaignArguments {
  CampaignOptions options;
  std::string scenarios;
  std::optional<std::string> shard;
  uint64_t memory_mib = 4096;
  bool double_run = false;
};

/// Left out of mixes that nobody names: it has no faults and no load.
constexpr std::string_view kIdle = "quiet";

/// Fills shares and canaries.
Status ChooseScenarios(CampaignArguments& arguments) {
  CampaignOptions& options = arguments.options;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> names, ListScenarios(options.scenario_folder));
  for (const std::string& name : names) {
    ORRERY_ASSIGN_OR_RETURN(const Scenario scenario, LoadScenario(name, options.scenario_folder));
    if (scenario.lying_fsync) {
      options.canaries.push_back(name);
    } else if (arguments.scenarios.empty() && name != kIdle) {
      options.shares.push_back({.scenario = name});
    }
  }
  if (arguments.scenarios.empty()) {
    options.warnings = UnlistedScenarioWarnings(options.scenario_folder);
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(options.shares, ParseShares(arguments.scenarios));
  for (const ScenarioShare& share : options.shares) {
    ORRERY_ASSIGN_OR_RETURN(const Scenario scenario, LoadScenario(share.scenario, options.scenario_folder));
    if (!scenario.lying_fsync) continue;
    return Status(StatusCode::kInvalidArgument,
                  share.scenario + " is a canary: it must fail, and is run by itself (--canary-seeds)");
  }
  return Status::Ok();
}

/// For a user's program, which runs in real time and has no canaries.
Status ChooseServedScenarios(CampaignArguments& arguments) {
  CampaignOptions& options = arguments.options;
  if (options.double_run_every != 0 || options.shrink_minutes > 0) {
    return Status(StatusCode::kInvalidArgument,
                  "a program under serve runs in real time, so --double-run and --shrink-minutes do not apply");
  }
  ORRERY_ASSIGN_OR_RETURN(options.shares,
                          ParseShares(arguments.scenarios.empty() ? "serve/faults" : arguments.scenarios));
  for (const ScenarioShare& share : options.shares) {
    ORRERY_ASSIGN_OR_RETURN(const Scenario scenario, LoadScenario(share.scenario, options.scenario_folder));
    ORRERY_RETURN_IF_ERROR(CheckServable(scenario, share.scenario));
  }
  options.canary_seeds = 0;
  if (!options.out.empty()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, "a program needs --out, the folder for its recordings and its output");
}

Status ChooseShard(CampaignArguments& arguments) {
  CampaignOptions& options = arguments.options;
  if (!arguments.shard) return Status::Ok();
  const Result<ShardNumber> shard = ParseShardNumber(*arguments.shard);
  if (!shard.ok()) return shard.status().Wrap("--shard");
  options.shard = *shard;
  if (options.seeds == 0 || options.seeds >= shard->count) return Status::Ok();
  return Status(
      StatusCode::kInvalidArgument,
      fmt::format("--seeds {} is divided among {} shards, and leaves some without any", options.seeds, shard->count));
}

Status Understand(CampaignArguments& arguments) {
  CampaignOptions& options = arguments.options;
  if (arguments.double_run) options.double_run_every = 1;
  ORRERY_RETURN_IF_ERROR(options.command.empty() ? ChooseScenarios(arguments) : ChooseServedScenarios(arguments));
  ORRERY_RETURN_IF_ERROR(ChooseShard(arguments));
  if (options.shares.empty()) {
    const std::string why = options.warnings.empty() ? "" : ": " + options.warnings.front();
    return Status(StatusCode::kInvalidArgument, options.scenario_folder + " holds no scenario to run" + why);
  }
  options.limits.memory_bytes = arguments.memory_mib << 20;
  if (options.seeds == 0 && options.minutes <= 0) {
    return Status(StatusCode::kInvalidArgument, "specify --seeds or --minutes: a campaign has to end");
  }
  if (options.canaries.empty() && options.canary_seeds > 0) {
    return Status(StatusCode::kInvalidArgument,
                  options.scenario_folder +
                      " holds no canary, so that nothing would show whether failures are seen; "
                      "--canary-seeds 0 does without");
  }
  if (options.shrink_minutes > 0 && options.out.empty()) {
    return Status(StatusCode::kInvalidArgument, "--shrink-minutes needs --out, the folder for what is shrunk");
  }
  if (options.resume && options.out.empty()) {
    return Status(StatusCode::kInvalidArgument, "--resume needs --out, the folder of the campaign to resume");
  }
  return Status::Ok();
}

/// An unset variable in a job's command line must not go unnoticed.
CLI::Validator NotEmpty() {
  return {[](const std::string& text) { return std::string(text.empty() ? "is empty" : ""); }, ""};
}

/// Returns --history.
CLI::Option* AddHistoryOptions(CLI::App& command, HistoryOptions& history) {
  CLI::Option* folder =
      command.add_option("--history", history.folder, "Folder of the history: docs/simulate/history.md")
          ->check(NotEmpty());
  command.add_flag("--new-history", history.may_be_new, "Begin the history if there is none")->needs(folder);
  command
      .add_option("--repository", history.repository,
                  "The git checkout that was tested; a commit that names a failure's id counts as its fix")
      ->needs(folder);
  return folder;
}

/// Call after AddOptions().
void AddShardOptions(CLI::App& command, CampaignArguments& arguments) {
  CampaignOptions& options = arguments.options;
  CLI::Option* run = command.add_option("--run", options.run, "Name of this campaign, which chooses its first seed")
                         ->check([](const std::string& name) { return std::string(CheckRunName(name).message()); });
  command
      .add_option_function<std::string>(
          "--shard", [&arguments](const std::string& text) { arguments.shard = text; },
          "Run one part of the campaign, from 0/N to N-1/N; `merge` joins them")
      ->type_name("INDEX/COUNT")
      ->needs(run, command.get_option("--out"))
      ->excludes(command.get_option("--ledger"));
  AddHistoryOptions(command, options.history)
      ->excludes(command.get_option("--ledger"), command.get_option("--baseline"));
}

void AddOptions(CLI::App& command, CampaignArguments& arguments) {
  CampaignOptions& options = arguments.options;
  command.add_option("--scenarios", arguments.scenarios,
                     "NAME[:WEIGHT],...: shares of the CPU time; default: all but `quiet`");
  command
      .add_option_function<uint64_t>(
          "--first-seed", [&options](const uint64_t& seed) { options.first_seed = seed; },
          "Default: from --run; else 1 with --seeds and no --history; else a random one")
      ->check(CLI::NonNegativeNumber);
  command.add_option("--seeds", options.seeds, "Per scenario, of all shards together")->check(CLI::NonNegativeNumber);
  command.add_option("--minutes", options.minutes, "Start no more seeds after this many minutes")->check(Amount());
  command.add_option("--jobs", options.jobs, "Concurrent processes")->check(CLI::Range(1, 256))->capture_default_str();
  command.add_option("--out", options.out, "Folder for the results and the reports");
  command.add_flag("--resume", options.resume, "Resume the campaign in that folder");
  CLI::Option* double_run = command.add_flag("--double-run", arguments.double_run,
                                             "Every seed twice, with memory placed and filled differently");
  command.add_option("--double-run-every", options.double_run_every, "The same for one seed in so many")
      ->check(CLI::Range(1, 1'000'000))
      ->excludes(double_run);
  command
      .add_option("--shrink-minutes", options.shrink_minutes,
                  "Shrink the two cheapest seeds of each group; needs --out")
      ->check(Amount());
  command.add_option("--max-failures", options.failures_max, "Stop after this many failures that are not known ones")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command.add_option("--canary-seeds", options.canary_seeds, "Seeds of each canary, a scenario that must fail")
      ->check(CLI::Range(0, 1'000'000))
      ->capture_default_str();
  command.add_option("--baseline", options.baselines, "Earlier campaigns to compare with, the oldest first")
      ->delimiter(',');
  command.add_option("--known-failures", options.known_path, "File of known failures, which do not fail the campaign");
  command.add_option("--ledger", options.ledger_folder, "Folder of a ledger, which keeps only counts; see --history");
  command.add_option("--label", options.label, "Label of this night, besides the date (default: the commit)");
  command.add_option("--cpu-limit", options.limits.cpu_seconds, "CPU seconds of one run; 0: none")
      ->check(Amount())
      ->capture_default_str();
  command.add_option("--wall-limit", options.limits.wall_seconds, "Seconds of one run; 0: none")
      ->check(Amount())
      ->capture_default_str();
  command.add_option("--memory-mib", arguments.memory_mib, "Resident memory of one run; 0: no limit")
      ->check(CLI::Range(0, 1 << 20))
      ->capture_default_str();
  command.add_option("--scenarios-dir", options.scenario_folder, "Folder in which to look up scenarios by name")
      ->capture_default_str();
}

}  // namespace

void AddCampaign(CLI::App& app, const std::string& scenario_folder, std::function<ExitCode()>& action) {
  const auto arguments = std::make_shared<CampaignArguments>();
  arguments->options.scenario_folder = scenario_folder;
  CLI::App* campaign =
      app.add_subcommand("campaign", "Run many seeds in parallel processes: docs/simulate/campaigns.md");
  AddOptions(*campaign, *arguments);
  AddShardOptions(*campaign, *arguments);
  // As an ordinary list option, CLI11 would split a word such as "[1,2]" into elements.
  campaign->add_option("command", arguments->options.command, "After --: a program that each seed runs under `serve`")
      ->expected(CLI::detail::expected_max_vector_size, -1)
      ->allow_extra_args(false)
      ->take_all();
  campaign->callback([arguments, scenario_folder, &action] {
    arguments->options.folder_option = FolderOption("", arguments->options.scenario_folder, scenario_folder);
    action = [arguments] {
      if (const Status understood = Understand(*arguments); !understood.ok()) {
        fmt::print(stderr, "orrery-sim: {}\n", understood.ToString());
        return ExitCode::kUsage;
      }
      return RunCampaign(arguments->options);
    };
  });
}

void AddMerge(CLI::App& app, std::function<ExitCode()>& action) {
  const auto options = std::make_shared<MergeOptions>();
  CLI::App* merge = app.add_subcommand("merge", "Join the shards of a campaign into one report, and write the history");
  merge->add_option("folders", options->folders, "The --out of each shard, or a folder that holds them")->required();
  merge->add_option("--out", options->out, "Folder for the reports");
  AddHistoryOptions(*merge, options->history);
  merge->add_option("--known-failures", options->known_path, "File of known failures, which do not fail the campaign");
  merge->add_option("--wait-minutes", options->wait_minutes, "Wait so long for shards that are missing or running")
      ->check(Amount());
  merge->callback([options, &action] { action = [options] { return MergeShards(*options); }; });
}

void AddVerifyFix(CLI::App& app, std::function<ExitCode()>& action) {
  const auto options = std::make_shared<VerifyFixOptions>();
  CLI::App* command = app.add_subcommand("verify-fix", "Rates of a capsule's failure before and after a fix");
  command->add_option("capsule", options->capsule)->required();
  command->add_option("--before", options->before, "An orrery-sim without the fix")->required();
  command->add_option("--after", options->after, "An orrery-sim with the fix (default: this one)");
  command->add_option("--salts", options->salts, "Runs of each")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  command->add_option("--jobs", options->jobs, "Concurrent processes")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  command->add_option("--cpu-limit", options->cpu_limit, "CPU seconds of one run; 0: none")
      ->check(Amount())
      ->capture_default_str();
  command->callback([options, &action] {
    action = [options] {
      if (options->after.empty()) options->after = OwnProgram();
      return VerifyFix(*options);
    };
  });
}

}  // namespace orrery::faults
