#pragma once

#include "cli/common/commands.h"

namespace orrery::cli {

/// Adds `diagnostics` to `orrery ctl`.
void AddDiagnosticsCommand(CLI::App& control, Action& action);

}  // namespace orrery::cli
