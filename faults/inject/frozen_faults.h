#pragma once

#include <set>
#include <string>
#include <vector>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/scenario/scenario.h"
#include "runtime/base/random.h"
#include "sim/choices.h"

/// The faults of a run's second phase, which do not change while it lasts. Nothing here suspends or changes the world.
namespace orrery::faults {

struct FrozenFaults {
  std::vector<FaultEntry> faults;  ///< Empty if the run has no such phase.
  std::set<StoreId> outsiders;     ///< The stores that they hit. All others are the core.
  std::string words;               ///< For messages: "store 2 is paused".
};

/// Adds one kind of frozen fault to `choices` as a feature (run_features.h), in most runs. Kinds that `faults` has are
/// preferred, and stores stay down only if `may_crash`.
void DrawFrozenKind(const Random& random, const std::vector<FaultPlan>& faults, bool may_crash,
                    sim::ChoiceOptions& choices);

/// Chooses whom the run's kind of frozen fault hits, so that the core can serve. Damaged stores stay down.
FrozenFaults ChooseFrozenFaults(SimCluster& cluster, const Random& random);

/// The stores that are neither among `outsiders`, nor damaged, nor switched off.
std::set<StoreId> CoreWithout(const SimCluster& cluster, const std::set<StoreId>& outsiders);

/// Whether `core` has a quorum of every region and of the placement driver, and a member that clients were told of.
bool CanServe(const SimCluster& cluster, const std::set<StoreId>& core);

}  // namespace orrery::faults
