#include <fmt/core.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <memory>
#include <sstream>

#include "faults/campaign/campaign_command.h"
#include "faults/commands/mutants_command.h"
#include "faults/commands/run_command.h"
#include "faults/commands/run_frame.h"
#include "faults/commands/serve_command.h"
#include "faults/decisions/decisions_command.h"
#include "faults/explain/explain_command.h"
#include "faults/invariants/invariant_list.h"
#include "faults/module/module.h"
#include "faults/run/determinism.h"
#include "faults/scenario/fault_kind.h"
#include "faults/scenario/scenario.h"
#include "faults/scenario/scenario_folder.h"
#include "faults/shrink/shrink_command.h"
#include "faults/view/view_command.h"
#include "raft/core/explorer/explore_command.h"
#include "runtime/base/user_text.h"
#include "runtime/command_line.h"
#include "server/version.h"
#include "sim/exit_codes.h"
#include "sim/interpose/interpose.h"
#include "workloads/check/check_cli.h"
#include "workloads/check/check_command.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;
using Action = std::function<ExitCode()>;

ExitCode Usage(const Status& status) {
  fmt::print(stderr, "orrery-sim: {}\n", status.ToString());
  return ExitCode::kUsage;
}

ExitCode List(const std::string& folder) {
  const Result<std::vector<std::string>> names = ListScenarios(folder);
  if (!names.ok()) return Usage(names.status());
  fmt::print("scenarios:\n");
  for (const std::string& name : *names) {
    const Result<Scenario> scenario = LoadScenario(name, folder);
    fmt::print("  {:14} {}\n", name, scenario.ok() ? scenario->title : scenario.status().ToString());
  }
  for (const std::string& warning : UnlistedScenarioWarnings(folder)) fmt::print(stderr, "warning: {}\n", warning);
  fmt::print("workloads:\n");
  for (const WorkloadInfo& info : AllWorkloads()) fmt::print("  {:14} {}\n", info.name, info.law);
  fmt::print("invariants:\n");
  for (const InvariantRule& rule : AllInvariantRules()) fmt::print("  {:24} {}\n", rule.name, rule.sentence);
  fmt::print("faults:\n");
  for (const FaultInfo& info : AllFaults()) fmt::print("  {:18} {}\n", info.name, info.words);
  return ExitCode::kOk;
}

/// "A..B" or one number.
Result<std::pair<uint64_t, uint64_t>> ParseSeeds(const std::string& text) {
  const size_t dots = text.find("..");
  const std::string low = text.substr(0, dots);
  const std::string high = dots == std::string::npos ? low : text.substr(dots + 2);
  const std::optional<uint64_t> first = ReadWholeNumber(low);
  const std::optional<uint64_t> last = ReadWholeNumber(high);
  if (!first || !last || *first > *last) {
    return Status(StatusCode::kInvalidArgument, "--seeds: \"" + text + "\" is not a range A..B");
  }
  return std::pair(*first, *last);
}

/// The project's scenarios: those below the current folder, else those installed with this program, else those beside
/// the sources this was built from.
std::string DefaultScenarioFolder() {
  const std::filesystem::path here = "workloads/scenarios";
  if (std::filesystem::is_directory(here)) return here.string();
  std::error_code error;
  const std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", error);
  const std::filesystem::path installed = program.parent_path().parent_path() / "share/orrery/scenarios";
  return std::filesystem::is_directory(installed, error) ? installed.string() : ORRERY_SCENARIO_FOLDER;
}

void AddScenarioFolder(CLI::App& command, std::string& folder) {
  folder = DefaultScenarioFolder();
  command.add_option("--scenarios-dir", folder, "Folder in which to look up scenarios by name")->capture_default_str();
}

void AddList(CLI::App& app, Action& action) {
  const auto folder = std::make_shared<std::string>();
  CLI::App* list = app.add_subcommand("list", "Scenarios, workloads, invariants and faults");
  AddScenarioFolder(*list, *folder);
  list->callback([folder, &action] { action = [folder] { return List(*folder); }; });
}

void AddDeterminism(CLI::App& app, Action& action) {
  const auto options = std::make_shared<DeterminismOptions>();
  const auto seeds = std::make_shared<std::string>("1..20");
  CLI::App* check = app.add_subcommand("check-determinism", "Run seeds twice, in two processes with different memory");
  check->add_option("--scenario", options->scenario)->capture_default_str();
  check->add_option("--seeds", *seeds, "A..B")->capture_default_str();
  check->add_option("--jobs", options->jobs, "Concurrent processes")->check(CLI::Range(1, 256))->capture_default_str();
  check->add_option("--tries", options->tries, "Compare a seed so many times, or until its runs differ")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  check->add_option("--other", options->other_program, "Make the second run by this program, another build");
  AddScenarioFolder(*check, options->scenario_folder);
  check->callback([options, seeds, &action] {
    action = [options, seeds] {
      const auto range = ParseSeeds(*seeds);
      if (!range.ok()) return Usage(range.status());
      std::tie(options->seed_first, options->seed_last) = *range;
      if (const auto known = LoadScenario(options->scenario, options->scenario_folder); !known.ok()) {
        return Usage(known.status());
      }
      options->folder_option = FolderOption(options->scenario, options->scenario_folder, DefaultScenarioFolder());
      return CheckDeterminism(*options);
    };
  });
}

void AddCheck(CLI::App& app, Action& action) {
  const auto options = std::make_shared<check::CheckCommandOptions>();
  CLI::App* command = app.add_subcommand("check", "Check a history of operations");
  check::AddCheckOptions(*command, *options);
  command->callback([options, &action] {
    action = [options] { return static_cast<ExitCode>(check::RunCheckCommand(*options, std::cout, std::cerr)); };
  });
}

void AddExplore(CLI::App& app, Action& action) {
  CLI::App* explore = app.add_subcommand("explore", "Visit every state of a small Raft group (explore --help)");
  explore->prefix_command();  // Everything behind it is the explorer's own.
  explore->set_help_flag();
  explore->callback([explore, &action] {
    action = [explore] {
      std::vector<std::string> words = explore->remaining();
      words.insert(words.begin(), "explore");
      std::vector<char*> arguments;
      for (std::string& word : words) arguments.push_back(word.data());
      return static_cast<ExitCode>(raft::RunExploreCommand(static_cast<int>(arguments.size()), arguments.data()));
    };
  });
}

void AddDecisions(CLI::App& app, Action& action) {
  const auto options = std::make_shared<decisions::CommandOptions>();
  const auto seeds = std::make_shared<std::string>("1..20");
  CLI::App* command =
      app.add_subcommand("decisions", "Check planners and rules on generated states, without a cluster");
  command->add_option("--seeds", *seeds, "A..B")->capture_default_str();
  command->add_option("--minutes", options->minutes, "Begin no seed after this time")->check(CLI::Range(0.0, 1e6));
  command->add_option("--only", options->only, "One subject, as the output names it");
  command->add_flag("--json", options->as_json, "End with a report in JSON");
  command->callback([options, seeds, &action] {
    action = [options, seeds] {
      const auto range = ParseSeeds(*seeds);
      if (!range.ok()) return Usage(range.status());
      std::tie(options->first_seed, options->last_seed) = *range;
      return decisions::RunCommand(*options);
    };
  });
}

/// In the order of --help.
void AddCommands(CLI::App& app, Action& action) {
  const std::string folder = DefaultScenarioFolder();
  AddRun(app, folder, action);
  AddList(app, action);
  AddServe(app, folder, action);
  GroupNewCommands(app, "Running one seed");
  AddCampaign(app, folder, action);
  AddMerge(app, action);
  AddDeterminism(app, action);
  GroupNewCommands(app, "Searching for bugs");
  AddReplay(app, folder, action);
  AddExplain(app, folder, action);
  AddView(app, folder, action);
  AddShrink(app, folder, action);
  AddVerifyFix(app, action);
  AddCheck(app, action);
  GroupNewCommands(app, "Studying a failure");
  AddMutants(app, folder, action);
  AddExplore(app, action);
  AddDecisions(app, action);
  GroupNewCommands(app, "Developing Orrery itself");
}

/// Loads the modules of --load, or else those of the simulator that has started this one. The environment hands them on
/// to every run that a command starts in turn.
Status LoadModules(std::vector<std::string> paths) {
  constexpr char kVariable[] = "ORRERY_SIM_LOAD";
  if (const char* const inherited = std::getenv(kVariable); inherited != nullptr && paths.empty()) {
    std::istringstream lines(inherited);
    for (std::string path; std::getline(lines, path);) paths.push_back(path);
  }
  std::string all;
  for (const std::string& path : paths) {
    ORRERY_RETURN_IF_ERROR(LoadModule(path));
    all += std::filesystem::absolute(path).string() + "\n";
  }
  if (!all.empty()) setenv(kVariable, all.c_str(), 1);
  return Status::Ok();
}

/// Why the first word is no command, with those that there are; empty if it is one, or an option.
std::string UnknownCommand(const CLI::App& app, int argc, char** argv) {
  if (argc < 2 || argv[1][0] == '-') return "";
  std::string names;
  for (const CLI::App* command : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (command->get_name() == argv[1]) return "";
    names += (names.empty() ? "" : ", ") + command->get_name();
  }
  return fmt::format("no command \"{}\"; there are {}", argv[1], names);
}

}  // namespace
}  // namespace orrery::faults

int main(int argc, char** argv) {
  // Which memory this process shall have, decided before anything allocates much.
  const char* const placement_name = std::getenv("ORRERY_SIM_ALLOCATOR");
  const auto placement = orrery::sim::ParsePlacement(placement_name == nullptr ? "plain" : placement_name);
  if (!placement.ok()) return static_cast<int>(orrery::faults::Usage(placement.status()));
  orrery::sim::SetPlacement(*placement, static_cast<uint64_t>(getpid()));
  if (*placement != orrery::sim::Placement::kPlain) orrery::faults::SetStackFill(orrery::sim::FillOf(*placement));

  CLI::App app(
      "Orrery's whole cluster in one seeded, single-threaded simulation.\n\n"
      "First run one seed, and then search for bugs with many:\n"
      "  orrery-sim run --scenario registers --seed 1\n"
      "  orrery-sim campaign --scenarios registers --seeds 10 --out results\n");
  app.set_version_flag("--version", orrery::VersionLine("orrery-sim"));
  app.require_subcommand(1);
  app.footer(
      "Exit codes: 0 all invariants held; 1 usage; 10 safety; 11 no progress; 12 a node or a module crashed; 13 "
      "nondeterminism; 14 harness; 15 undecided; 16 not reproduced.");
  std::vector<std::string> modules;
  app.add_option("--load", modules,
                 "Before the command: a module with workloads of your own (docs/simulate/modules.md)")
      ->type_name("FILE")
      ->allow_extra_args(false);
  orrery::faults::Action action;
  orrery::faults::AddCommands(app, action);
  if (const std::string unknown = orrery::faults::UnknownCommand(app, argc, argv); !unknown.empty()) {
    fmt::print(stderr, "orrery-sim: {}\nRun with --help for more information.\n", unknown);
    return static_cast<int>(orrery::sim::ExitCode::kUsage);
  }
  try {
    orrery::ParseCommandLine(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : static_cast<int>(orrery::sim::ExitCode::kUsage);
  }
  const orrery::Status loaded = orrery::faults::LoadModules(modules);
  const orrery::sim::ExitCode code = loaded.ok() ? action() : orrery::faults::Usage(loaded);
  orrery::faults::BeginDestructionOfModules();
  return static_cast<int>(code);
}
