#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "faults/capsule/capsule.h"
#include "faults/commands/failure_by_id.h"
#include "faults/commands/run_command.h"
#include "faults/commands/run_frame.h"
#include "faults/commands/serve_command.h"
#include "faults/run/recording.h"
#include "faults/run/replay_verdict.h"
#include "faults/run/signature.h"
#include "faults/run/simulation.h"
#include "faults/serve/recording_file.h"
#include "runtime/base/escape.h"
#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

using sim::ExitCode;

struct ReplayArguments {
  std::string path;
  std::string history = "history";
  std::string scenario_folder;
  std::string folder_option;  ///< FolderOption(), for the line that repeats a seed.
  uint64_t salt = 0;
  std::vector<std::string> calm;
  std::string capsule_path;
  RunOutputs outputs;

  bool own_choices() const { return salt == 0 && calm.empty(); }
};

ExitCode Complain(const Status& status, ExitCode code) {
  fmt::print(stderr, "orrery-sim: {}\n", status.ToString());
  return code;
}

/// The capsule's choices, with every stream salted and some calmed. kInvalidArgument for a stream that there is not.
Result<sim::ChoiceOptions> ChoicesOf(const Capsule& capsule, const ReplayArguments& arguments) {
  sim::ChoiceOptions choices = capsule.choices;
  if (arguments.salt != 0) choices.salts.fill(arguments.salt);
  std::string known;
  size_t found = 0;
  for (int i = 0; i < sim::kChoiceStreamCount; ++i) {
    const std::string_view name = sim::ChoiceStreamName(static_cast<sim::ChoiceStream>(i));
    known += (i == 0 ? "" : ", ") + std::string(name);
    const auto times = std::count(arguments.calm.begin(), arguments.calm.end(), name);
    if (times == 0) continue;
    choices.calm[static_cast<size_t>(i)] = true;
    found += static_cast<size_t>(times);
  }
  if (found == arguments.calm.size()) return choices;
  return Status(StatusCode::kInvalidArgument, "--calm: there is no such stream; there are " + known);
}

ExitCode Tell(const RunFrame& frame, const ReplayArguments& arguments, const Capsule& capsule,
              const Recording& recording, const SimulationReport& report) {
  const ReplayVerdict verdict = JudgeReplay(capsule, report, arguments.own_choices(), ThisBuild());
  frame.PrintReport(arguments.outputs.json ? ReplayJson(capsule, report, verdict) + "\n" : ReplayText(report, verdict));
  if (const std::string warning = CoarseSignatureWarning(verdict.expected, verdict.shown); !warning.empty()) {
    fmt::print(stderr, "warning: {}\n", EscapeLine(warning));
  }
  if (arguments.capsule_path.empty()) return verdict.ExitCode(report);
  Capsule again = recording.Finish(report);
  again.story = capsule.story;
  const Status written = WriteCapsule(again, arguments.capsule_path);
  return written.ok() ? verdict.ExitCode(report) : Complain(written, ExitCode::kHarness);
}

ExitCode Replay(const ReplayArguments& arguments) {
  const Status kept = CheckInputIsKept(arguments.path, arguments.outputs, arguments.capsule_path);
  if (!kept.ok()) return Complain(kept, ExitCode::kUsage);
  if (IsServeRecording(arguments.path)) {
    if (arguments.own_choices() && arguments.capsule_path.empty()) {
      return ReplayServeRecording(arguments.path, arguments.outputs);
    }
    const std::string why = " is a recording of serve: --salt, --calm and --capsule apply only to capsules";
    return Complain(Status(StatusCode::kInvalidArgument, arguments.path + why), ExitCode::kUsage);
  }
  const Result<Capsule> capsule = ReadCapsule(arguments.path);
  if (!capsule.ok()) return Complain(capsule.status(), ExitCode::kUsage);
  std::set<std::string> workloads;
  for (const CapsuleWorkload& workload : capsule->workloads) workloads.insert(workload.name);
  if (const Status stops = CheckStopAt(arguments.outputs, workloads); !stops.ok())
    return Complain(stops, ExitCode::kUsage);
  SimulationOptions options;
  Result<sim::ChoiceOptions> choices = ChoicesOf(*capsule, arguments);
  if (!choices.ok()) return Complain(choices.status(), ExitCode::kUsage);
  options.choices = *std::move(choices);
  std::string words = "replay " + QuoteForShell(arguments.path);
  if (arguments.salt != 0) words += fmt::format(" --salt {}", arguments.salt);
  for (size_t i = 0; i < arguments.calm.size(); ++i) words += (i == 0 ? " --calm " : ",") + arguments.calm[i];
  options.repro = ReproOf(words);
  Recording recording;
  if (!arguments.capsule_path.empty()) options.recording = &recording;
  RunFrame frame;
  if (const Status open = frame.Open(arguments.outputs, options); !open.ok()) {
    return Complain(open, open.code() == StatusCode::kIoError ? ExitCode::kHarness : ExitCode::kUsage);
  }
  frame.DivertOutputOfModules(arguments.outputs);
  frame.OnCrash(capsule->scenario, options.choices.seed, [&](const SimulationReport& last) {
    SimulationReport report = last;
    report.repro = options.repro;
    return Tell(frame, arguments, *capsule, recording, report);
  });
  const SimulationReport report = ReplayCapsule(*capsule, options);
  const ExitCode code = Tell(frame, arguments, *capsule, recording, report);
  const Status closed = frame.Close();
  return closed.ok() ? code : Complain(closed, ExitCode::kHarness);
}

/// A file of that name comes before an id.
ExitCode ReplayFileOrFailure(ReplayArguments arguments) {
  if (std::error_code absent; !IsFailureId(arguments.path) || std::filesystem::exists(arguments.path, absent)) {
    return Replay(arguments);
  }
  const Result<RecordedFailure> failure = FindRecordedFailure(arguments.history, arguments.path);
  if (!failure.ok()) return Complain(failure.status(), ExitCode::kUsage);
  if (!failure->capsule.empty()) {
    arguments.path = failure->capsule;
    return Replay(arguments);
  }
  if (!arguments.own_choices()) {
    const std::string why = " has only a seed in the history: --salt and --calm apply only to capsules";
    return Complain(Status(StatusCode::kInvalidArgument, arguments.path + why), ExitCode::kUsage);
  }
  const FailureExample& example = failure->example;
  const ExitCode code = RunSeed({.scenario = example.scenario,
                                 .folder = arguments.scenario_folder,
                                 .folder_option = arguments.folder_option,
                                 .seed = example.seed,
                                 .crash_at = example.crash_at.empty() ? std::nullopt : std::optional(example.crash_at),
                                 .capsule_path = arguments.capsule_path,
                                 .outputs = arguments.outputs});
  return code == ExitCode::kOk ? ExitCode::kNotReproduced : code;
}

}  // namespace

void AddReplay(CLI::App& app, const std::string& scenario_folder, std::function<ExitCode()>& action) {
  const auto arguments = std::make_shared<ReplayArguments>();
  arguments->scenario_folder = scenario_folder;
  CLI::App* replay = app.add_subcommand("replay", "Run a capsule, or a failure that a campaign found, again");
  replay->footer(
      "It exits with the code of the expected failure, with 16 if that is not reproduced, and with 14 or 15 if the run "
      "is inconclusive.");
  replay->add_option("file", arguments->path, "The capsule, a recording of serve, or the id of a failure")->required();
  replay->add_option("--history", arguments->history, "Folder of the history in which to look up an id")
      ->capture_default_str();
  replay
      ->add_option("--scenarios-dir", arguments->scenario_folder,
                   "Folder of the scenario, if the history has only a seed")
      ->capture_default_str();
  replay
      ->add_option("--salt", arguments->salt,
                   "Seed of the choices other than faults and operations; 0: the capsule's own")
      ->check(CLI::NonNegativeNumber);
  replay->add_option("--calm", arguments->calm, "Streams of choices to run without randomness: schedule, network ...")
      ->delimiter(',');
  replay->add_option("--capsule", arguments->capsule_path,
                     "Write what happened as a capsule to this file: without stale entries, with this run's outcome");
  AddOutputs(*replay, arguments->outputs);
  replay->callback([arguments, scenario_folder, &action] {
    arguments->folder_option = FolderOption("", arguments->scenario_folder, scenario_folder);
    action = [arguments] { return ReplayFileOrFailure(*arguments); };
  });
}

}  // namespace orrery::faults
