#pragma once

#include <map>
#include <string>

#include "client/pd_client.h"

/// The settings that can change while a cluster runs (pd/settings.h). Both functions suspend, and have the errors of
/// PdClient, and kVersionMismatch while members of the placement driver run release 00001bd.
namespace orrery {

/// Values by name, as operators write them.
using ClusterSettings = std::map<std::string, std::string>;

/// Linearizable.
Result<ClusterSettings> ReadSettings(PdClient& pd, Deadline deadline);
/// Applies all of `changes` or none, and returns all settings. kInvalidArgument names a wrong name or value; kConflict:
/// there are too few stores for the replicas.
Result<ClusterSettings> ChangeSettings(PdClient& pd, const ClusterSettings& changes, Deadline deadline);

}  // namespace orrery
