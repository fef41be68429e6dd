#include "faults/commands/run_command.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "faults/capsule/capsule.h"
#include "faults/commands/run_frame.h"
#include "faults/inject/procedure_watch.h"
#include "faults/run/recording.h"
#include "faults/run/simulation.h"
#include "faults/scenario/run_plan.h"
#include "faults/scenario/scenario.h"
#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;

ExitCode Complain(const Status& status, ExitCode code) {
  fmt::print(stderr, "orrery-sim: {}\n", status.ToString());
  return code;
}

/// Prints the report and writes the capsule, if one is asked for. A capsule that cannot be written is the harness's
/// failure, whatever the run was.
ExitCode Tell(const RunFrame& frame, const SeedArguments& arguments, const Recording& recording,
              const SimulationReport& report) {
  frame.PrintReport(arguments.outputs.json ? report.ToJson() + "\n" : report.ToText());
  if (arguments.capsule_path.empty()) return report.exit_code;
  const Status written = WriteCapsule(recording.Finish(report), arguments.capsule_path);
  return written.ok() ? report.exit_code : Complain(written, ExitCode::kHarness);
}

/// Release 0.4.0 accepted such faults, so they are no error.
void WarnOfLateFaults(const Scenario& scenario) {
  for (const FaultPlan& fault : scenario.faults) {
    if (fault.start == Duration(0) || fault.start < scenario.safety) continue;
    fmt::print(stderr,
               "warning: the fault \"{}\" never begins, because its start_seconds is not below safety_seconds\n",
               FaultName(fault.kind));
  }
}

/// A seed may draw only some of a scenario's workloads.
Status CheckStopAt(const RunOutputs& outputs, const Scenario& scenario, const sim::ChoiceOptions& choices) {
  if (outputs.stop_at.empty()) return Status::Ok();
  std::set<std::string> names;
  for (const WorkloadPlan& workload : DrawPlan(scenario, choices).workloads) names.insert(workload.name);
  return faults::CheckStopAt(outputs, names);
}

}  // namespace

ExitCode RunSeed(const SeedArguments& arguments) {
  const Result<Scenario> scenario = LoadScenario(arguments.scenario, arguments.folder);
  if (!scenario.ok()) return Complain(scenario.status(), ExitCode::kUsage);
  const Status kept =
      CheckInputIsKept(ScenarioPath(arguments.scenario, arguments.folder), arguments.outputs, arguments.capsule_path);
  if (!kept.ok()) return Complain(kept, ExitCode::kUsage);
  SimulationOptions options;
  options.choices.seed = arguments.seed;
  const Result<CrashStep> step = arguments.crash_at ? ParseCrashStep(*arguments.crash_at) : CrashStep();
  if (!step.ok()) return Complain(step.status().Wrap("--crash-at"), ExitCode::kUsage);
  if (arguments.crash_at) PinCrashStep(*step, options.choices);
  const Status stops = CheckStopAt(arguments.outputs, *scenario, options.choices);
  if (!stops.ok()) return Complain(stops, ExitCode::kUsage);
  WarnOfLateFaults(*scenario);
  options.repro =
      ReproOf(fmt::format("run --scenario {} --seed {}{}{}", QuoteForShell(arguments.scenario), arguments.seed,
                          arguments.crash_at ? " --crash-at " + *arguments.crash_at : "", arguments.folder_option));
  Recording recording;
  if (!arguments.capsule_path.empty()) options.recording = &recording;
  RunFrame frame;
  if (const Status open = frame.Open(arguments.outputs, options); !open.ok()) {
    return Complain(open, open.code() == StatusCode::kIoError ? ExitCode::kHarness : ExitCode::kUsage);
  }
  frame.DivertOutputOfModules(arguments.outputs);
  frame.OnCrash(arguments.scenario, arguments.seed, [&](const SimulationReport& last) {
    // The report of the crash stands on standard error already: text would only repeat it.
    if (arguments.outputs.json) return Tell(frame, arguments, recording, last);
    if (arguments.capsule_path.empty()) return last.exit_code;
    const Status written = WriteCapsule(recording.Finish(last), arguments.capsule_path);
    return written.ok() ? last.exit_code : Complain(written, ExitCode::kHarness);
  });
  const SimulationReport report = RunSimulation(*scenario, options);
  const ExitCode code = Tell(frame, arguments, recording, report);
  if (const size_t steps = report.procedure_steps.size(); arguments.crash_at && (steps == 0 || steps != step->number)) {
    fmt::print(stderr, "orrery-sim: --crash-at crashed no store. The number of steps after {} is {}.\n", step->probe,
               steps);
  }
  const Status closed = frame.Close();
  return closed.ok() ? code : Complain(closed, ExitCode::kHarness);
}

void AddRun(CLI::App& app, const std::string& scenario_folder, std::function<ExitCode()>& action) {
  const auto arguments = std::make_shared<SeedArguments>();
  arguments->folder = scenario_folder;
  CLI::App* run = app.add_subcommand("run", "Run one seed of a scenario");
  run->add_option("--scenario", arguments->scenario, "Name or file")->capture_default_str();
  run->add_option("--seed", arguments->seed)->check(CLI::NonNegativeNumber)->capture_default_str();
  run->add_option("--crash-at", arguments->crash_at,
                  "Crash the first store that hits this probe, so many disk operations later; 0 only counts them")
      ->type_name("PROBE:STEP");
  run->add_option("--capsule", arguments->capsule_path,
                  "Write the run as a capsule to this file (docs/simulate/capsules.md)");
  AddOutputs(*run, arguments->outputs);
  run->add_option("--scenarios-dir", arguments->folder, "Folder in which to look up scenarios by name")
      ->capture_default_str();
  run->callback([arguments, scenario_folder, &action] {
    arguments->folder_option = FolderOption(arguments->scenario, arguments->folder, scenario_folder);
    action = [arguments] { return RunSeed(*arguments); };
  });
}

}  // namespace orrery::faults
