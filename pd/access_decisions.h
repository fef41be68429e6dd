#pragma once

#include "api/proto/accesspb.pb.h"
#include "pd/pd_state.h"

/// Users and roles in the placement driver's state. Pure functions.
namespace orrery {

/// kCorruption if the record is malformed.
Result<accesspb::Policy> PolicyOf(const PdState& state);
/// The policy with the keyspaces that it may name. kCorruption.
Result<accesspb::Snapshot> AccessSnapshotOf(const PdState& state);

/// Fills in `response` as it is once the command is applied. The command is empty for a retry and for an outdated
/// request. kVersionMismatch before cluster version 2; kInvalidArgument, kNotFound, kAlreadyExists and kTooLarge name
/// what is wrong with the change.
Result<PdCommand> DecideAccess(const PdState& state, const accesspb::ChangeRequest& request,
                               accesspb::ChangeResponse& response);

}  // namespace orrery
