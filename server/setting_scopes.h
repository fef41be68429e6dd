#pragma once

#include <optional>
#include <string_view>

#include "api/pd/shared_settings.h"

/// What is known about each key of the cluster file beside its value. The functions are pure.
namespace orrery {

/// Returns who decides a key of the cluster file, such as "placement.split_bytes". Nullopt: there is no such key.
std::optional<SettingScope> ScopeOfKey(std::string_view key);

/// Returns true if the cluster file has a section of this name, such as "raft".
bool IsConfigSection(std::string_view name);

}  // namespace orrery
