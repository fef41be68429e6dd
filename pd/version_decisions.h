#pragma once

#include <vector>

#include "pd/pd_state.h"

/// What the placement driver's leader decides about the cluster version, in the manner of pd/decisions.h. Pure.
namespace orrery {

/// Records `version` if every registered store and every one of `members` (the placement driver's own, learners too) is
/// among `prepared`. kConflict names one that is not. A store that registers first makes the command fail.
Result<PdCommand> DecideVersion(const PdState& state, uint32_t version, const std::vector<StoreLife>& prepared,
                                const std::vector<RegionMember>& members);

/// kConflict, which ends the store, if its program supports only up to `version_max` and the cluster is beyond that.
Status CheckStoreVersion(const PdState& state, StoreId store, uint32_t version_max);

}  // namespace orrery
