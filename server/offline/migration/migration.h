#pragma once

#include <string>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/base/status.h"

namespace orrery::migrate {

/// Receives one line of progress for the operator, without a line end.
using MigrationProgress = FunctionRef<void(const std::string& line)>;

/// Converts the data directories of one stopped cluster from format 0, in place, and reports what it does. Blocks.
///
/// A two-phase commit: every directory gets a verified new engine, then the decision is recorded in all of them, and
/// only then are engines switched. A later run that finds a decision completes it, so all replicas begin at the same
/// baseline wherever a run was interrupted. `dry_run` stops before the decision.
///
/// kAlreadyExists: a directory is in use. kConflict: no majority. kWrongTarget: different clusters. kCorruption.
Status MigrateDirectories(const std::vector<std::string>& paths, bool dry_run, MigrationProgress progress);

}  // namespace orrery::migrate
