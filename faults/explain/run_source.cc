#include "faults/explain/run_source.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "faults/capsule/files.h"
#include "faults/capsule/scratch_folder.h"
#include "faults/explain/backtrace.h"
#include "faults/explain/stall.h"
#include "faults/explain/witness.h"
#include "faults/module/module.h"
#include "faults/process/interrupt.h"
#include "faults/scenario/scenario.h"
#include "faults/shrink/answers.h"
#include "faults/shrink/process_runner.h"
#include "faults/shrink/settings.h"
#include "runtime/base/escape.h"
#include "runtime/base/quote.h"

namespace orrery::faults {
namespace {

/// Raft's messages are many, and explain something only just before a violation in their region.
constexpr size_t kRaftMessagesKept = 40;
/// So are disk operations, before a violation that concerns what their store has made durable.
constexpr size_t kDiskOperationsKept = 12;
constexpr size_t kCrashReportLinesMax = 24;

std::string FirstLines(const std::string& text, size_t count) {
  size_t end = 0;
  for (; count > 0 && end < text.size(); --count) end = std::min(text.find('\n', end), text.size() - 1) + 1;
  return text.substr(0, text.substr(0, end).find_last_not_of('\n') + 1);
}

/// The run's report.
Result<nlohmann::json> RunChild(const RunSource& source, const std::vector<std::string>& more) {
  std::vector<std::string> command = RunCommand(source);
  command.emplace_back("--json");
  command.insert(command.end(), more.begin(), more.end());
  ORRERY_ASSIGN_OR_RETURN(const WorkerResult ended, RunToEnd(command, {}));
  if (Interrupted()) return Status(StatusCode::kUnavailable, "interrupted");
  nlohmann::json report = nlohmann::json::parse(ended.output, nullptr, false);
  std::string errors = FirstLines(ended.errors, kCrashReportLinesMax);
  const bool from_harness = errors.starts_with("orrery-sim: ");
  if (from_harness) errors.erase(0, errors.find(' ') + 1);
  if (!report.is_object() && !source.file.empty() && LoadScenario(source.file, source.scenario_folder).ok())
    errors = source.file + " is a scenario: name it with --scenario, and add a --seed";
  if (!report.is_object() || (from_harness && errors.find("cannot write") != std::string::npos)) {
    return Status(StatusCode::kInvalidArgument,
                  errors.empty() ? fmt::format("the run was ended by signal {}", ended.signal) : errors);
  }
  return report;
}

/// The number of the event after which the failed workload's check first fails in the same way; 0 if it only does at
/// the end, which is after `events`.
uint64_t Locate(const RunSource& source, const Timeline& timeline, uint64_t events) {
  const std::string workload = timeline.words.substr(0, timeline.words.find(": "));
  const Result<nlohmann::json> report = RunChild(source, {"--stop-at", workload + ":" + timeline.outcome});
  const uint64_t stopped = report.ok() ? report->value("events", events) : events;
  return stopped < events ? stopped : 0;
}

bool IsOfWorkload(const nlohmann::json& report) {
  const nlohmann::json workloads = report.value("workloads", nlohmann::json::array());
  return std::any_of(workloads.begin(), workloads.end(), [&](const nlohmann::json& workload) {
    return report.value("words", "") == workload.value("name", "") + ": " + workload.value("words", "");
  });
}

/// A reader would otherwise take the explanation of another failure for that of the capsule's.
void WarnIfNotReproduced(const nlohmann::json& report) {
  if (report.value("reproduced", true)) return;
  fmt::print(stderr, "warning: the capsule expects {}, but this run shows {}\n",
             EscapeLine(report.value("expected_signature", "")), EscapeLine(report.value("signature", "")));
}

/// Drops most Raft messages and disk operations.
void DropDetails(Timeline& timeline) {
  std::vector<bool> dropped(timeline.events.size());
  const bool concerns_disk = timeline.words.find("synced") != std::string::npos;
  size_t messages = 0;
  size_t operations = 0;
  for (size_t i = timeline.events.size(); i-- > 0;) {
    const TimelineEvent& event = timeline.events[i];
    if (i == timeline.violation) continue;
    const bool leads_there = timeline.violation && i < *timeline.violation;
    if (event.kind == "raft") {
      dropped[i] = !leads_there || !timeline.subject.HasRegionOf(event) || ++messages > kRaftMessagesKept;
    } else if (event.kind == "disk") {
      dropped[i] = !leads_there || !concerns_disk || !timeline.subject.lanes.contains(event.lane) ||
                   ++operations > kDiskOperationsKept;
    }
  }
  for (std::optional<size_t>* index : {&timeline.violation, &timeline.anomaly}) {
    if (*index)
      **index -=
          static_cast<size_t>(std::count(dropped.begin(), dropped.begin() + static_cast<ptrdiff_t>(**index), true));
  }
  std::erase_if(timeline.events, [&, first = timeline.events.data()](const TimelineEvent& event) {
    return dropped[static_cast<size_t>(&event - first)];
  });
}

}  // namespace

void AddRunSource(CLI::App& command, const std::string& scenario_folder, RunSource& source) {
  source.scenario_folder = source.default_scenario_folder = scenario_folder;
  CLI::Option* file = command.add_option("file", source.file, "A capsule, or a recording of `serve`");
  command.add_option("--scenario", source.scenario, "Name or file")->capture_default_str()->excludes(file);
  command.add_option("--seed", source.seed)->check(CLI::NonNegativeNumber)->capture_default_str()->excludes(file);
  command.add_option("--scenarios-dir", source.scenario_folder, "Folder in which to look up scenarios by name")
      ->capture_default_str();
}

std::vector<std::string> RunCommand(const RunSource& source) {
  std::error_code unused;
  const std::string program = std::filesystem::read_symlink("/proc/self/exe", unused).string();
  if (!source.file.empty()) return {program, "replay", source.file.starts_with('-') ? "./" + source.file : source.file};
  return {program,           "run",
          "--scenario",      source.scenario,
          "--seed",          std::to_string(source.seed),
          "--scenarios-dir", source.scenario_folder};
}

std::string RunArguments(const RunSource& source) {
  if (!source.file.empty()) return QuoteForShell(source.file);
  const bool by_default = FolderOption(source.scenario, source.scenario_folder, source.default_scenario_folder).empty();
  return fmt::format("--scenario {} --seed {}{}", QuoteForShell(source.scenario), source.seed,
                     by_default ? "" : " --scenarios-dir " + QuoteForShell(source.scenario_folder));
}

std::string ExplainCommand(const RunSource& source) {
  return "orrery-sim " + LoadOption() + "explain " + RunArguments(source);
}

Result<Timeline> LoadTimeline(const RunSource& source) {
  const InterruptWatch interrupts;  // So that the folder is removed.
  const ScratchFolder folder;
  ORRERY_RETURN_IF_ERROR(folder.status());
  const std::string trace_path = folder.path() + "/trace.txt";
  std::vector<std::string> outputs = {"--trace", trace_path, "--debug", "--histories", folder.path()};
  const std::string capsule_path = source.file.empty() ? folder.path() + "/run.toml" : source.file;
  if (source.file.empty()) outputs.insert(outputs.end(), {"--capsule", capsule_path});
  ORRERY_ASSIGN_OR_RETURN(const nlohmann::json report, RunChild(source, outputs));
  WarnIfNotReproduced(report);
  Timeline timeline{.title = fmt::format("{} seed {}", report.value("scenario", ""), report.value("seed", uint64_t{0})),
                    .outcome = report.value("outcome", ""),
                    .words = report.value("words", ""),
                    .repro = fmt::format("orrery-sim {}{} {}", LoadOption(), source.file.empty() ? "run" : "replay",
                                         RunArguments(source))};
  ORRERY_ASSIGN_OR_RETURN(const std::string trace, ReadWholeFile(trace_path));
  timeline.events = ParseTrace(trace);
  timeline.is_stall = report.value("exit_code", 0) == static_cast<int>(sim::ExitCode::kLiveness);
  if (const Result<Capsule> capsule = ReadCapsule(capsule_path); capsule.ok() && timeline.outcome != "ok")
    timeline.settings = SettingsLines(*capsule);
  AddAnswers(timeline, ReadHistories(folder.path()));
  if (timeline.outcome != "ok") {
    MarkWitness(timeline, IsOfWorkload(report) && !IsViolationDated(timeline)
                              ? Locate(source, timeline, report.value("events", uint64_t{0}))
                              : 0);
  }
  DropDetails(timeline);
  return timeline;
}

Result<std::string> LoadWaits(const RunSource& source, const Timeline& timeline) {
  const InterruptWatch interrupts;  // So that the folder is removed.
  const ScratchFolder folder;
  ORRERY_RETURN_IF_ERROR(folder.status());
  const std::string trace_path = folder.path() + "/trace.txt";
  ORRERY_RETURN_IF_ERROR(RunChild(source, {"--trace", trace_path, "--debug", "--fibers"}).status());
  ORRERY_ASSIGN_OR_RETURN(const std::string trace, ReadWholeFile(trace_path));
  return WithNamedPlaces(FollowStall(timeline, ParseWork(trace)));
}

}  // namespace orrery::faults
