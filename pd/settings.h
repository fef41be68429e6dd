#pragma once

#include <map>
#include <string>
#include <vector>

#include "pd/state/pd_state.h"

/// Returns the replica count, PdConfig and PdPolicy as text by setting name, for `orrery ctl config`
/// (docs/operate/placement.md). Pure.
namespace orrery {

std::map<std::string, std::string> SettingsOf(const PdState& state);

/// Returns one command that makes all `changes` to the values of SettingsOf, as in pd/decisions.h. kInvalidArgument
/// names the setting and what is allowed. kConflict if DecideReplicas refuses, or if a setting needs a later cluster
/// version.
Result<PdCommand> DecidePdValues(const PdState& state, const std::map<std::string, std::string>& changes);

/// Decides `ctl config set`: PD's values, and the shared settings, which it marks as explicit. kConflict also if a
/// store lacks a protection that is to be required. `members` are those of PD's own group.
Result<PdCommand> DecideSettings(const PdState& state, const std::map<std::string, std::string>& changes,
                                 const std::vector<RegionMember>& members = {});

}  // namespace orrery
