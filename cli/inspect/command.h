#pragma once

#include "cli/commands.h"

namespace orrery::inspect {

/// Adds `orrery inspect`, as the functions of cli/commands.h add theirs.
void AddInspectCommand(CLI::App& app, cli::Action& action);

}  // namespace orrery::inspect
