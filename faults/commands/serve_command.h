#pragma once

#include <functional>
#include <string>

#include "faults/commands/run_frame.h"

namespace orrery::faults {

/// Adds `serve`. If it is chosen, parsing sets `action`, whose result may be any exit code of the user's command.
void AddServe(CLI::App& app, const std::string& scenario_folder, std::function<sim::ExitCode()>& action);

/// `orrery-sim replay` for a recording: prints the report and returns the cluster's exit code, kNondeterminism if the
/// run differs from the recorded one, or kUsage for a file that this build cannot replay.
sim::ExitCode ReplayServeRecording(const std::string& path, const RunOutputs& outputs);

}  // namespace orrery::faults
