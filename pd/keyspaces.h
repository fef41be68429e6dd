#pragma once

#include <map>
#include <string>

#include "pd/state/pd_state.h"

/// The keyspaces of a cluster. Their records are only ever added, so that every release applies them alike and no
/// number is used twice. A keyspace is deleted by adding a record "#NUMBER", which is not a valid name. All functions
/// are pure.
namespace orrery {

/// Returns the keyspace numbers by name, without the default keyspace and deleted ones.
std::map<std::string, uint32_t> LiveKeyspaces(const PdState& state);
bool IsKeyspaceDeleted(const PdState& state, uint32_t id);
/// The keyspaces that exist, and those that were deleted after `since`.
KeyspaceLives KeyspaceLivesSince(const PdState& state, Timestamp since);

// Both decisions record `now` as the time of the change if the cluster has Feature::kHistories.

/// Returns the command that creates a keyspace with the next unused number, or `least_id` if that is larger.
/// kInvalidArgument for an invalid name, kAlreadyExists for one in use, and kConflict if no number is left.
Result<PdCommand> DecideKeyspace(const PdState& state, const std::string& name, uint32_t least_id = 0,
                                 Timestamp now = {});
/// Returns the command that deletes a keyspace, which is empty if it is deleted already. kInvalidArgument for the
/// default keyspace; kNotFound unless `name` has or had the number `id`.
Result<PdCommand> DecideKeyspaceDeletion(const PdState& state, const std::string& name, uint32_t id,
                                         Timestamp now = {});

}  // namespace orrery
