#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "sim/exit_codes.h"

namespace orrery::sim {

/// What ended a process in the middle of a run.
struct Crash {
  /// kNodeCrashed if the code of a node or of a module was running, and otherwise kHarness.
  ExitCode code = ExitCode::kHarness;
  bool is_of_module = false;
  /// The name of a signal such as "Segmentation fault", "calls FUNCTION", "uncaught TYPE", kBlocks or kHangs. For a
  /// failed assertion it is the condition.
  std::string event;
  std::string assertion_file;  ///< Empty unless an assertion has failed.
  std::string place;           ///< The function to blame, in a form that a rebuild does not change. Never empty.
  std::string words;           ///< For people: several lines, with the frames.
};

/// The events of code that keeps the simulator's only thread, by waiting or by computing.
inline constexpr std::string_view kBlocks = "blocks";
inline constexpr std::string_view kHangs = "hangs";

/// Is called before the end, for output of one's own (JSON), and returns the code to end with.
using LastWords = std::function<ExitCode(const Crash&)>;

/// For main(): from now on a failed assertion, an uncaught exception, abort() or a deadly signal ends the process with
/// a report on standard error, and with the code of the Crash. The report names the node, boot, virtual time, scenario
/// and seed, and ends with the line that repeats the run (WorldOptions::repro). Traces and event files are flushed
/// first. `last_words` replaces earlier ones, and may be empty. In sanitizer builds signals stay theirs; abort() is
/// ours.
void InstallCrashReports(LastWords last_words = nullptr);

/// Ends the process in that way, with kBlocks or kHangs. For a signal handler that runs on the stack for signals.
[[noreturn]] void ReportCrash(std::string_view event);

}  // namespace orrery::sim
