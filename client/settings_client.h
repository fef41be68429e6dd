#pragma once

#include <map>
#include <string>

#include "api/pd/shared_settings.h"
#include "client/pd_client.h"

/// Reads and changes the settings that can change while a cluster runs (pd/settings.h). All functions suspend. They
/// have the errors of PdClient, and fail with kVersionMismatch while members of PD run release 0.1.0.
namespace orrery {

/// The values of settings by name, in the text form that operators write.
using ClusterSettings = std::map<std::string, std::string>;

/// Returns all settings. The read is linearizable.
Result<ClusterSettings> ReadSettings(PdClient& pd, Deadline deadline);
/// Returns what ReadSettings does, and whether `ctl config set` has set each shared setting.
Result<SettingMap> ReadSettingValues(PdClient& pd, Deadline deadline);
/// Applies `changes` atomically, and returns all settings. Fails with kInvalidArgument for a wrong name or value, and
/// with kConflict if there are too few stores for the replicas.
Result<ClusterSettings> ChangeSettings(PdClient& pd, const ClusterSettings& changes, Deadline deadline);

}  // namespace orrery
