#pragma once

#include <map>
#include <string>

#include "pd/pd_state.h"

/// The replica count and PdConfig as names and text, for `orrery ctl config` (docs/operate/placement.md). Pure.
namespace orrery {

std::map<std::string, std::string> SettingsOf(const PdState& state);

/// One command for all `changes`, as in pd/decisions.h. kInvalidArgument names the setting and what is allowed;
/// kConflict as DecideReplicas.
Result<PdCommand> DecideSettings(const PdState& state, const std::map<std::string, std::string>& changes);

}  // namespace orrery
