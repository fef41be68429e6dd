#include "faults/commands/serve_command.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "faults/capsule/files.h"
#include "faults/run/signature.h"
#include "faults/scenario/scenario_text.h"
#include "faults/serve/live_program.h"
#include "faults/serve/served_run.h"
#include "runtime/base/escape.h"
#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;

/// As in shells.
constexpr auto kCommandNotStarted = static_cast<ExitCode>(127);
constexpr auto kInterruptedBeforeStart = static_cast<ExitCode>(130);

struct ServeArguments {
  std::string scenario = "serve/faults";
  std::string folder;
  uint64_t seed = 1;
  uint16_t port = 0;
  std::string recording_path;
  std::vector<std::string> command;
  RunOutputs outputs;
};

ExitCode ServeError(const Status& status, ExitCode code) {
  fmt::print(stderr, "orrery-sim: {}\n", status.message());
  return code;
}

ExitCode FrameError(const Status& status) {
  return ServeError(status, status.code() == StatusCode::kIoError ? ExitCode::kHarness : ExitCode::kUsage);
}

std::string ReplayLine(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::is_character_file(path, ignored)) return "no recording was kept";
  return ReproOf("replay " + QuoteForShell(path));
}

std::string ProgramLine(const ServeEnding& ending) {
  return ending.program_exit_code ? fmt::format("the command exited with {}\n", *ending.program_exit_code) : "";
}

/// The run's JSON object with `more` and the command's exit code, as one line.
std::string ServedReportJson(const SimulationReport& report, const ServeEnding& ending, const nlohmann::json& more) {
  nlohmann::json json = nlohmann::json::parse(report.ToJson());
  json.update(more);
  json["command_exit_code"] = ending.program_exit_code ? nlohmann::json(*ending.program_exit_code) : nullptr;
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

/// Everything but the ports.
Result<ServeSetup> SetupOf(const ServeArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const Scenario scenario, LoadScenario(arguments.scenario, arguments.folder));
  ServeSetup setup{.build = ThisBuild(), .scenario_name = arguments.scenario, .seed = arguments.seed};
  if (arguments.scenario.ends_with(".toml")) setup.scenario_name = scenario.name;
  ORRERY_ASSIGN_OR_RETURN(setup.scenario_text, ReadWholeFile(ScenarioPath(arguments.scenario, arguments.folder)));
  setup.scenario_text = WholeScenarioText(setup.scenario_text);
  setup.config_text = scenario.config_text;
  // lint: allow(clock) recorded, so that absolute expiry times mean the same to the program and the cluster
  const Duration now = std::chrono::system_clock::now().time_since_epoch();
  setup.wall_epoch.nanos = (now - kServeWarmUp).count();
  return setup;
}

/// Ends the command and the recording, and reports. A failure of the cluster outranks the command's exit code.
ExitCode FinishServing(const ServeArguments& arguments, const SimulationReport& report, bool crashed,
                       LiveProgram& program, RecordingWriter& recording) {
  program.Stop();
  const ServeEnding ending{.last_tick = program.last_tick(),
                           .signature = Signature(report),
                           .fingerprint = crashed ? "" : report.fingerprint.ToString(),
                           .program_exit_code = program.exit_code()};
  recording.Append(EncodeEnding(ending));
  if (!program.start_error().ok()) return ServeError(program.start_error(), kCommandNotStarted);
  if (arguments.outputs.json) {
    // The command's output may not end with a line break.
    fmt::print("\n{}", ServedReportJson(report, ending, {{"recording", arguments.recording_path}}));
    (void)std::fflush(stdout);
  } else {
    fmt::print(stderr, "{}{}{}\n", crashed ? "" : ServedReportText(report), ProgramLine(ending),
               ReplayLine(arguments.recording_path));
  }
  if (!recording.status().ok()) return ServeError(recording.status().Wrap("cannot record"), ExitCode::kHarness);
  if (report.exit_code != ExitCode::kOk || arguments.command.empty()) return report.exit_code;
  return ending.program_exit_code ? static_cast<ExitCode>(*ending.program_exit_code) : kInterruptedBeforeStart;
}

ExitCode Serve(const ServeArguments& arguments) {
  if (const Status stops = CheckStopAt(arguments.outputs, {}); !stops.ok()) return ServeError(stops, ExitCode::kUsage);
  Result<ServeSetup> setup = SetupOf(arguments);
  if (!setup.ok()) return ServeError(setup.status(), ExitCode::kUsage);
  const std::string scenario_path = ScenarioPath(arguments.scenario, arguments.folder);
  const Status kept = CheckInputIsKept(scenario_path, arguments.outputs, arguments.recording_path);
  if (!kept.ok()) return ServeError(kept, ExitCode::kUsage);
  Result<ServePlan> plan = DrawServePlan(*setup, scenario_path);
  if (!plan.ok()) return ServeError(plan.status(), ExitCode::kUsage);
  Result<Loopback> loopback = Loopback::Listen(plan->endpoints.size(), arguments.port);
  if (!loopback.ok()) return ServeError(loopback.status(), ExitCode::kUsage);
  setup->ports = loopback->ports();
  if (const Status assigned = plan->AssignPorts(setup->ports); !assigned.ok()) {
    return ServeError(assigned, ExitCode::kHarness);
  }
  plan->run.repro = ReplayLine(arguments.recording_path);
  SimulationOptions options;
  options.wall_epoch = setup->wall_epoch;
  RunFrame frame;
  if (const Status open = frame.Open(arguments.outputs, options); !open.ok()) return FrameError(open);
  const Result<std::unique_ptr<RecordingWriter>> writer = RecordingWriter::Create(arguments.recording_path);
  if (!writer.ok()) return ServeError(writer.status().Wrap("cannot record"), ExitCode::kUsage);
  RecordingWriter& recording = **writer;
  recording.Append(EncodeSetup(*setup));
  if (!recording.status().ok()) return ServeError(recording.status().Wrap("cannot record"), ExitCode::kHarness);
  LiveProgram program(std::move(loopback).value(), recording, arguments.command, plan->Environment());
  frame.OnCrash(setup->scenario_name, setup->seed,
                [&](const SimulationReport& last) { return FinishServing(arguments, last, true, program, recording); });
  const ExitCode code = FinishServing(arguments, RunServed(*plan, program, options), false, program, recording);
  const Status closed = frame.Close();
  return closed.ok() ? code : ServeError(closed, ExitCode::kHarness);
}

Result<ServeRecording> ReadOwnRecording(const std::string& path) {
  ORRERY_ASSIGN_OR_RETURN(const std::string content, ReadWholeFile(path));
  ORRERY_ASSIGN_OR_RETURN(ServeRecording recording, ParseServeRecording(content, path));
  recording.setup.build.modules = ThisBuild().modules;  // A served run has no workloads.
  if (recording.setup.build == ThisBuild()) return recording;
  return Status(StatusCode::kInvalidArgument,
                fmt::format("{} was recorded by another build ({}; this is {}). Its input depends on that build's "
                            "replies: replay it there, or run `serve` again",
                            path, ToString(recording.setup.build), ToString(ThisBuild())));
}

ExitCode ReportReplay(const ServeEnding& ending, const SimulationReport& report, bool crashed, bool json) {
  const bool other_fingerprint = ending.fingerprint != (crashed ? "" : report.fingerprint.ToString());
  const bool reproduced = !other_fingerprint && Signature(report) == ending.signature;
  if (json) {
    fmt::print("{}", ServedReportJson(report, ending,
                                      {{"expected_signature", ending.signature},
                                       {"reproduced", reproduced},
                                       {"same_build", true},
                                       {"other_fingerprint", other_fingerprint}}));
  } else {
    const std::string verdict = reproduced ? "reproduced: " + ending.signature
                                           : fmt::format("not reproduced: the recording ended with {}, fingerprint {}",
                                                         ending.signature, ending.fingerprint);
    fmt::print("{}{}{}\n", crashed ? "" : ServedReportText(report), ProgramLine(ending), EscapeLine(verdict));
  }
  (void)std::fflush(stdout);
  return reproduced ? report.exit_code : ExitCode::kNondeterminism;
}

}  // namespace

void AddServe(CLI::App& app, const std::string& scenario_folder, std::function<ExitCode()>& action) {
  const auto arguments = std::make_shared<ServeArguments>();
  arguments->folder = scenario_folder;
  CLI::App* serve =
      app.add_subcommand("serve", "Serve real Redis and TiKV clients from a simulated cluster with faults");
  // As an ordinary list option, CLI11 would split a word such as "[1,2]" into elements.
  serve->add_option("command", arguments->command, "After --: the program to run. Without one, serve until Ctrl-C")
      ->expected(CLI::detail::expected_max_vector_size, -1)
      ->allow_extra_args(false)
      ->take_all();
  serve->add_option("--scenario", arguments->scenario, "Name or file; serve/calm has no faults")->capture_default_str();
  serve->add_option("--seed", arguments->seed)->check(CLI::NonNegativeNumber)->capture_default_str();
  serve->add_option("--port", arguments->port, "First of consecutive ports, Redis' first; default: any free ones");
  serve->add_option("--record", arguments->recording_path, "The recording to write; default: serve-SEED.recording");
  AddOutputs(*serve, arguments->outputs);
  serve->add_option("--scenarios-dir", arguments->folder, "Folder in which to look up scenarios by name")
      ->capture_default_str();
  serve->footer(
      "The command finds the addresses in ORRERY_REDIS, REDIS_URL, ORRERY_PD, ORRERY_PD_RAW and ORRERY_PD_V2. The exit "
      "code is the command's, unless the cluster fails (10 to 15) or the command cannot be started (127).");
  serve->callback([arguments, &action] {
    if (arguments->recording_path.empty())
      arguments->recording_path = fmt::format("serve-{}.recording", arguments->seed);
    action = [arguments] { return Serve(*arguments); };
  });
}

ExitCode ReplayServeRecording(const std::string& path, const RunOutputs& outputs) {
  if (const Status stops = CheckStopAt(outputs, {}); !stops.ok()) return ServeError(stops, ExitCode::kUsage);
  const Result<ServeRecording> recording = ReadOwnRecording(path);
  if (!recording.ok()) return ServeError(recording.status(), ExitCode::kUsage);
  const ServeSetup& setup = recording->setup;
  Result<ServePlan> plan = DrawServePlan(setup, path + " (its scenario)");
  const Status valid = plan.ok() ? plan->AssignPorts(setup.ports).Wrap(path) : plan.status();
  if (!valid.ok()) return ServeError(valid, ExitCode::kUsage);
  plan->run.repro = ReplayLine(path);
  SimulationOptions options;
  options.wall_epoch = setup.wall_epoch;
  RunFrame frame;
  if (const Status open = frame.Open(outputs, options); !open.ok()) return FrameError(open);
  frame.OnCrash(setup.scenario_name, setup.seed, [&](const SimulationReport& last) {
    return ReportReplay(recording->ending, last, true, outputs.json);
  });
  RecordedProgram program(*recording);
  const ExitCode code = ReportReplay(recording->ending, RunServed(*plan, program, options), false, outputs.json);
  const Status closed = frame.Close();
  return closed.ok() ? code : ServeError(closed, ExitCode::kHarness);
}

}  // namespace orrery::faults
