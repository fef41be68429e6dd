#pragma once

#include "api/pd/shared_settings.h"
#include "server/store_config.h"

/// Connects the fields of StoreConfig with the settings that stores share. The functions are pure.
namespace orrery {

/// Returns what the store's own flags and files say about the shared settings.
SettingMap OwnSettingsOf(const StoreConfig& config);

/// Gives `config` the values of the cluster's scope from `cluster`, and from `own` those that the cluster has not
/// decided. Requires: the values are spelled as NormalizeSetting does it.
void ApplyClusterSettings(const SettingMap& cluster, const SettingMap& own, StoreConfig& config);

}  // namespace orrery
