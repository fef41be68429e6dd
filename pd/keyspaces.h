#pragma once

#include <map>
#include <set>
#include <string>

#include "pd/state/pd_state.h"

/// The keyspaces of a cluster. Their records are only ever added, so that every release applies them alike and no
/// number is used twice. A keyspace is deleted by adding a record "#NUMBER", which is not a valid name. With
/// Feature::kOwnedKeyspaces, a record "#-NUMBER" comes first and says that the deletion has begun. All functions are
/// pure.
namespace orrery {

/// Returns the keyspace numbers by name, without the default keyspace and those whose deletion is finished.
std::map<std::string, uint32_t> LiveKeyspaces(const PdState& state);
/// Whether the keyspace's deletion has begun, or is finished.
bool IsKeyspaceDeleted(const PdState& state, uint32_t id);
/// Returns the names of the keyspaces whose deletion has begun but is not finished, by number.
std::map<uint32_t, std::string> KeyspacesBeingDeleted(const PdState& state);
/// Returns every number that a keyspace has or had, including that of the default keyspace.
std::set<uint32_t> UsedKeyspaceNumbers(const PdState& state);
/// The keyspaces that exist, and those that were deleted after `since`.
KeyspaceLives KeyspaceLivesSince(const PdState& state, Timestamp since);

// The decisions record `now` as the time of the change if the cluster has Feature::kHistories.

/// Returns the command that creates a keyspace. With Feature::kOwnedKeyspaces it gets the number `id`, and the decision
/// fails with kBusy if that is used. Otherwise it gets the number after the highest used one, or `id` if that is
/// larger. kInvalidArgument for an invalid name, kAlreadyExists for one in use, and kConflict if no number is left.
Result<PdCommand> DecideKeyspace(const PdState& state, const std::string& name, uint32_t id = 0, Timestamp now = {});
/// Returns the command that removes the name of an erased keyspace, which is empty if that is done. kInvalidArgument
/// for the default keyspace; kNotFound unless `name` has or had the number `id`.
Result<PdCommand> DecideKeyspaceDeletion(const PdState& state, const std::string& name, uint32_t id,
                                         Timestamp now = {});
/// Returns the command that begins a keyspace's deletion, which is empty if it has begun. Fails like
/// DecideKeyspaceDeletion, and with kVersionMismatch without Feature::kOwnedKeyspaces.
Result<PdCommand> DecideKeyspaceDeletionBegins(const PdState& state, const std::string& name, uint32_t id);

}  // namespace orrery
