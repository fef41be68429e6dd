#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "faults/commands/run_frame.h"
#include "sim/exit_codes.h"

namespace CLI {
class App;
}

namespace orrery::faults {

/// The command line of `run`.
struct SeedArguments {
  std::string scenario = "everything";
  std::string folder;
  std::string folder_option;  ///< FolderOption(), for the line that repeats the run.
  uint64_t seed = 1;
  std::optional<std::string> crash_at;
  std::string capsule_path;
  RunOutputs outputs;
};

/// Does what `run` does, and prints its report or its error. Blocks.
sim::ExitCode RunSeed(const SeedArguments& arguments);

/// Adds `run` to orrery-sim: one seed of a scenario. When it is chosen, `action` becomes what it does.
void AddRun(CLI::App& app, const std::string& scenario_folder, std::function<sim::ExitCode()>& action);
/// Adds `replay`: a capsule, or a failure of a history.
void AddReplay(CLI::App& app, const std::string& scenario_folder, std::function<sim::ExitCode()>& action);

}  // namespace orrery::faults
