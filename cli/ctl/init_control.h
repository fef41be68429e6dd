#pragma once

#include "cli/common/commands.h"

namespace orrery::cli {

/// Adds `init` to `orrery ctl`.
void AddInitCommand(CLI::App& control, Action& action);

}  // namespace orrery::cli
