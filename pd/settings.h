#pragma once

#include <map>
#include <string>

#include "pd/state/pd_state.h"

/// Returns the replica count, PdConfig and PdPolicy as text by setting name, for `orrery ctl config`
/// (docs/operate/placement.md). Pure.
namespace orrery {

std::map<std::string, std::string> SettingsOf(const PdState& state);

/// Returns one command that makes all `changes`, as in pd/decisions.h. kInvalidArgument names the setting and what is
/// allowed. kConflict if DecideReplicas refuses, or if a setting needs a later cluster version.
Result<PdCommand> DecideSettings(const PdState& state, const std::map<std::string, std::string>& changes);

}  // namespace orrery
