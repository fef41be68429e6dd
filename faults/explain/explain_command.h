#pragma once

#include <functional>
#include <string>

#include "sim/exit_codes.h"

namespace CLI {
class App;
}

namespace orrery::faults {

/// Adds `explain`. If it is chosen, `action` becomes what runs it. It ends with 0 whether the run passed or not.
void AddExplain(CLI::App& app, const std::string& scenario_folder, std::function<sim::ExitCode()>& action);

}  // namespace orrery::faults
