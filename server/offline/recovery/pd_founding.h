#pragma once

#include <span>

#include "pd/state/pd_state.h"
#include "server/offline/recovery/census.h"
#include "server/offline/recovery/plan.h"

namespace orrery::recovery {

/// Decodes PD's rows, or returns kCorruption or kVersionMismatch. All functions of this header are pure.
Result<PdState> PdStateOf(const PdRows& rows);

/// The survey with the best log of the placement driver; null if no survivor holds its data.
const Survey* BestPdSurvey(const Census& census);

/// Fills plan.pd and plan.unnamed_keyspaces from the rest of the plan. Rewrites the records of regions, stores, limits,
/// the safe point and missing keyspaces, and keeps every other row. The cluster id in them is still the old one.
/// `state` is that of BestPdSurvey, or empty.
void FoundPd(std::span<const Survey> surveys, const Census& census, const PdState& state, Plan& plan);

/// The rows to store: the plan's, with the new cluster id. That is a hash of the plan, which therefore cannot hold it.
/// etcd's revision jumps ahead, and its history is compacted. kCorruption, kVersionMismatch.
Result<PdRows> FinalPdRows(const Plan& plan);

}  // namespace orrery::recovery
