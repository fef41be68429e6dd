#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "faults/explain/timeline.h"
#include "runtime/base/status.h"

namespace CLI {
class App;
}

namespace orrery::faults {

/// Which run a command is about: a file for `orrery-sim replay`, or else a scenario and a seed.
struct RunSource {
  std::string file;  ///< A capsule, or a recording of `serve`.
  std::string scenario = "everything";
  uint64_t seed = 1;
  std::string scenario_folder;
  std::string default_scenario_folder;
};

/// Adds [FILE], --scenario, --seed and --scenarios-dir. `source` outlives `command`.
void AddRunSource(CLI::App& command, const std::string& scenario_folder, RunSource& source);

/// The command of this program that repeats the run.
std::vector<std::string> RunCommand(const RunSource& source);
/// What names the run on a shell's command line: "--scenario redis --seed 7".
std::string RunArguments(const RunSource& source);
/// The command line that explains it: "orrery-sim explain --scenario redis --seed 7".
std::string ExplainCommand(const RunSource& source);

/// Repeats the run in a child process, so that a node's crash ends only that, and marks the violation and its witness.
/// Blocks until the run has ended. Fails with the child's message if the run cannot start. Warns on standard error
/// if a capsule does not show what it expects.
Result<Timeline> LoadTimeline(const RunSource& source);
/// Repeats the run once more, with --fibers, and returns the text for Timeline::waits. Blocks likewise.
Result<std::string> LoadWaits(const RunSource& source, const Timeline& timeline);

}  // namespace orrery::faults
