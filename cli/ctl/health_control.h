#pragma once

#include "cli/common/commands.h"
#include "cli/common/session.h"
#include "server/page/cluster_survey.h"

namespace orrery::cli {

/// Collects the cluster's state from PD, if there is one, and from every store. Needs no quorum, and fails only if
/// access is denied. Suspends for a few seconds at most.
Result<ClusterFindings> SurveyCluster(Session& session);

/// Adds `health` to `orrery ctl`, and `can-stop` and `maintenance` to its command `store`, which must exist.
void AddHealthCommands(CLI::App& control, Action& action);

}  // namespace orrery::cli
