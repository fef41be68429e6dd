#pragma once

#include "cli/common/commands.h"

namespace orrery::cli {

/// Adds `reconcile` to `orrery ctl`.
void AddReconcileCommand(CLI::App& control, Action& action);

}  // namespace orrery::cli
