#pragma once

#include <vector>

#include "pd/state/pd_state.h"

/// The decisions of PD's leader about the cluster version, in the manner of pd/decisions.h. All functions are pure.
namespace orrery {

/// Returns the command that raises the cluster version to `version`. All registered stores and all of PD's `members`,
/// including learners, must be among `prepared`; kConflict names one that is not. The command fails if a store
/// registers before it is applied.
Result<PdCommand> DecideVersion(const PdState& state, uint32_t version, const std::vector<StoreLife>& prepared,
                                const std::vector<RegionMember>& members);

/// Fails with kConflict, on which the store exits, if the cluster version is above the store's `version_max`.
Status CheckStoreVersion(const PdState& state, StoreId store, uint32_t version_max);

}  // namespace orrery
