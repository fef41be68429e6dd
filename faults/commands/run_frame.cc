#include "faults/commands/run_frame.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>

#include "faults/explain/debugger.h"
#include "faults/explain/work_tracer.h"
#include "faults/module/module.h"
#include "faults/module/module_output.h"
#include "faults/run/signature.h"
#include "runtime/base/parse_digits.h"
#include "sim/crash/crash_report.h"
#include "sim/crash/watchdog.h"
#include "sim/event_log.h"
#include "sim/interpose/interpose.h"
#include "sim/rocks/hooks.h"
#include "sim/trace.h"

namespace orrery::faults {
namespace {

// One process is one run: what main() decided.
std::optional<unsigned char> stack_fill;  // lint: allow(global) set before anything runs

Status ProveSimulator() {
  sim::ForbidThreads();
  ORRERY_RETURN_IF_ERROR(sim::CheckInterposers());
  return sim::CheckRocksHooks();
}

}  // namespace

void SetStackFill(std::optional<unsigned char> fill) {
  stack_fill = fill;
}

void AddOutputs(CLI::App& command, RunOutputs& outputs) {
  command.add_flag("--json", outputs.json, "One JSON object instead of text");
  command.add_option("--trace", outputs.trace_path, "Write one line per event to this file, - for standard output");
  command.add_flag("--debug", outputs.debug, "With --trace: debug lines too, with clients' requests and replies");
  command.add_flag("--fibers", outputs.fibers, "With --trace: which fiber runs, and where fibers wait for long");
  command.add_option("--events", outputs.events_path, "Write every event's hash to this file");
  command.add_option("--histories", outputs.history_folder, "Write the workloads' histories into this folder");
  command
      .add_option("--break-at", outputs.break_at,
                  "Run under gdb, and stop at the event with this number or at the violation")
      ->type_name("EVENT|violation")
      ->check(CheckBreakAt);
  command
      .add_option("--stop-at", outputs.stop_at, "End the run after the first operation that violates this invariant")
      ->type_name("WORKLOAD:INVARIANT")
      ->check([](const std::string& text) {
        if (text.find(':') == std::string::npos) return "has no colon";
        return text.ends_with(':') ? "names no invariant" : "";
      });
}

Status CheckInputIsKept(const std::string& input, const RunOutputs& outputs, const std::string& other_output) {
  for (const std::string& output : {outputs.trace_path, outputs.events_path, other_output}) {
    std::error_code ignored;
    if (std::filesystem::equivalent(output, input, ignored)) {
      return {StatusCode::kInvalidArgument, output + ": the output would replace its input; name another file"};
    }
  }
  return Status::Ok();
}

Status CheckStopAt(const RunOutputs& outputs, const std::set<std::string>& workloads) {
  const std::string wanted = outputs.stop_at.substr(0, outputs.stop_at.find(':'));
  if (outputs.stop_at.empty() || workloads.contains(wanted)) return Status::Ok();
  return {StatusCode::kInvalidArgument,
          fmt::format("--stop-at: the run has no workload \"{}\"; it has {}", wanted,
                      workloads.empty() ? "none" : fmt::to_string(fmt::join(workloads, ", ")))};
}

RunFrame::RunFrame() = default;
RunFrame::~RunFrame() {
  sim::InstallCrashReports();  // Without last words, which refer to this run.
}

Status RunFrame::Open(const RunOutputs& outputs, SimulationOptions& options) {
  if (!outputs.break_at.empty()) ORRERY_RETURN_IF_ERROR(EnsureDebugger(outputs.break_at == kBreakAtViolation));
  options.history_folder = outputs.history_folder;
  options.stack_fill = stack_fill;
  options.stop_at = outputs.stop_at;
  options.glance = &glance_;
  is_json_ = outputs.json;
  if (!outputs.trace_path.empty()) {
    const LogLevel level = outputs.debug ? LogLevel::kDebug : LogLevel::kInfo;
    ORRERY_ASSIGN_OR_RETURN(trace_, sim::Trace::Open(outputs.trace_path, level));
    options.trace = trace_.get();
  }
  if (!outputs.events_path.empty()) {
    ORRERY_ASSIGN_OR_RETURN(events_, sim::EventFile::Create(outputs.events_path));
    options.events = events_.get();
  }
  if (const std::optional<uint64_t> event = ParseDigits<uint64_t>(outputs.break_at)) {
    break_at_ = std::make_unique<BreakAtEvent>(*event, options.events);
    options.events = break_at_.get();
  }
  const Status proven = ProveSimulator();
  if (outputs.fibers && trace_ != nullptr) {
    work_ = std::make_unique<WorkTracer>(*trace_, options.events);
    options.events = work_.get();
  }
  return proven.ok() ? proven : Status(StatusCode::kIoError, std::string(proven.message()));
}

void RunFrame::DivertOutputOfModules(const RunOutputs& outputs) {
  if (!outputs.json || outputs.trace_path == "-" || LoadedModulesHash().empty()) return;
  if (const int former = DivertStandardOutput(); former >= 0) report_ = fdopen(former, "w");
  ORRERY_ASSERT(report_ != nullptr);
}

void RunFrame::PrintReport(std::string_view text) const {
  fmt::print(report_, "{}", text);
  (void)std::fflush(report_);
}

void RunFrame::OnCrash(const std::string& scenario, uint64_t seed,
                       std::function<sim::ExitCode(const SimulationReport&)> tell) {
  sim::InstallCrashReports([this, scenario, seed, tell = std::move(tell)](const sim::Crash& crash) {
    SimulationReport last{.scenario = scenario, .seed = seed, .exit_code = crash.code};
    if (glance_) glance_(last);
    last.outcome = crash.code == sim::ExitCode::kNodeCrashed ? "node-crashed" : "harness-crashed";
    last.symptom = SymptomOfCrash(crash);
    if (is_json_) last.words = crash.words;  // People have seen them on standard error.
    return tell(last);
  });
  sim::StartWatchdog();
}

Status RunFrame::Close() {
  work_.reset();
  const Status events = events_ == nullptr ? Status::Ok() : events_->Close();
  const Status trace = trace_ == nullptr ? Status::Ok() : trace_->Close();
  ORRERY_RETURN_IF_ERROR(events.ok() ? trace : events);
  return break_at_ == nullptr ? Status::Ok() : break_at_->CheckReached();
}

}  // namespace orrery::faults
