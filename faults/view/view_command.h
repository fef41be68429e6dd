#pragma once

#include <functional>
#include <string>

#include "sim/exit_codes.h"

namespace CLI {
class App;
}

namespace orrery::faults {

/// Adds `view` to orrery-sim. When it is chosen, `action` becomes what it does. The action returns kOk if the page was
/// written, whether the run passed or failed; kUsage for a run that cannot be loaded; kHarness for a failed write.
void AddView(CLI::App& app, const std::string& scenario_folder, std::function<sim::ExitCode()>& action);

}  // namespace orrery::faults
