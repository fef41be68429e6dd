#pragma once

#include "api/proto/accesspb.pb.h"
#include "pd/state/pd_state.h"

/// Reads and changes the users and roles in PD's state. All functions are pure.
namespace orrery {

/// Decodes the stored users and roles. kCorruption if the record is malformed.
Result<accesspb::Policy> PolicyOf(const PdState& state);
/// Returns the users and roles, with the names and ids of the keyspaces. kCorruption if the record is malformed.
Result<accesspb::Snapshot> AccessSnapshotOf(const PdState& state);

/// Returns the command that makes the requested change, and fills in the `response` to send once it is applied. The
/// command is empty for a retry and for an outdated request. kVersionMismatch before cluster version 2;
/// kInvalidArgument, kNotFound, kAlreadyExists and kTooLarge say what is wrong with the change.
Result<PdCommand> DecideAccess(const PdState& state, const accesspb::ChangeRequest& request,
                               accesspb::ChangeResponse& response);

}  // namespace orrery
