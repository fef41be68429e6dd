#pragma once

#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "faults/run/simulation.h"
#include "sim/exit_codes.h"

namespace CLI {
class App;
}

namespace orrery::sim {
class EventFile;
class Trace;
}  // namespace orrery::sim

namespace orrery::faults {

class BreakAtEvent;
class WorkTracer;

/// Where a run of this process writes what it does.
struct RunOutputs {
  bool json = false;
  std::string trace_path;
  bool debug = false;
  bool fibers = false;
  std::string events_path;
  std::string history_folder;
  std::string break_at;  ///< An event's number, or kBreakAtViolation; empty: none.
  std::string stop_at;   ///< See SimulationOptions.
};

/// --json, --trace, --debug, --fibers, --events, --histories, --break-at and --stop-at.
void AddOutputs(CLI::App& command, RunOutputs& outputs);

/// kInvalidArgument if one of `outputs`, or `other_output`, is the file `input` under any name.
Status CheckInputIsKept(const std::string& input, const RunOutputs& outputs, const std::string& other_output);

/// kInvalidArgument if --stop-at names none of `workloads`, which are those of the run.
Status CheckStopAt(const RunOutputs& outputs, const std::set<std::string>& workloads);

/// What surrounds a run in a process of its own: its files, the proof that nothing reaches the operating system behind
/// the simulator's back, and the report of a crash. For main(); one per process.
class RunFrame {
 public:
  RunFrame();
  ~RunFrame();
  RunFrame(const RunFrame&) = delete;
  RunFrame& operator=(const RunFrame&) = delete;

  /// Opens the files, proves the simulator, fills in `options`. kInvalidArgument for a file, kIoError for a simulator
  /// that is not in force.
  Status Open(const RunOutputs& outputs, SimulationOptions& options);
  /// With --json, sends what modules print to standard error until the process ends, so that standard output has only
  /// the report.
  void DivertOutputOfModules(const RunOutputs& outputs);
  /// Writes to the standard output that the process began with.
  void PrintReport(std::string_view text) const;
  /// From now on a crash or a hang ends with `tell`, which gets what is known of the run and returns the code to end
  /// with.
  void OnCrash(const std::string& scenario, uint64_t seed, std::function<sim::ExitCode(const SimulationReport&)> tell);
  /// Ends the files. kIoError or kNoSpace if one of them is not whole, kNotFound if --break-at was never reached.
  Status Close();

 private:
  Glance glance_;
  bool is_json_ = false;
  std::FILE* report_ = stdout;
  std::unique_ptr<sim::Trace> trace_;
  std::unique_ptr<sim::EventFile> events_;
  std::unique_ptr<BreakAtEvent> break_at_;
  std::unique_ptr<WorkTracer> work_;
};

/// How dead stack is filled before each event; set by main() before anything runs.
void SetStackFill(std::optional<unsigned char> fill);

}  // namespace orrery::faults
