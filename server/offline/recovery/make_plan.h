#pragma once

#include <set>
#include <vector>

#include "server/offline/recovery/plan.h"

namespace orrery::recovery {

/// The operator's choices for MakePlan.
struct PlanOptions {
  std::set<StoreId> lost;    ///< Every store that the survivors know needs a survey or must be named here.
  bool allow_empty = false;  ///< Keys that no survivor holds become empty regions.
};

/// A pure function; the order of the surveys does not matter. Errors name the cause:
///
///   kInvalidArgument  no survey, one store twice, or a surveyed store among the lost ones
///   kWrongTarget      surveys of different clusters
///   kConflict         a store is neither surveyed nor lost; some keys have no copy; the surveys contradict each other
///   kAlreadyExists    every region and the placement driver have a majority, so there is nothing to recover
///   kCorruption, kVersionMismatch: the placement driver's rows
Result<Plan> MakePlan(std::vector<Survey> surveys, const PlanOptions& options);

}  // namespace orrery::recovery
