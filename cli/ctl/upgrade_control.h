#pragma once

#include "cli/common/commands.h"
#include "cli/common/session.h"

namespace orrery::cli {

/// Adds `upgrade status` and `upgrade finalize` to `orrery ctl`.
void AddUpgradeCommands(CLI::App& control, Action& action);

/// False: stores of an earlier release may still run, or the cluster did not tell by the deadline. Suspends.
bool IsKnownFinalized(Session& session, Deadline deadline);

}  // namespace orrery::cli
