#pragma once

#include <string>
#include <vector>

#include "api/pd/pd_reports.h"
#include "pd/state/pd_state.h"

/// What the leader of the placement driver decides before it proposes: each function looks at the applied state and
/// answers the command that makes the wish true, or an error that names what is wrong with it. A command without
/// records says that nothing needs to change. If another decision is applied first, the command has no effect
/// (kConflict), and the leader decides again. Pure.
namespace orrery {

/// The very first command of a cluster. kAlreadyExists if it was founded with other facts; `config` counts only for a
/// new one.
Result<PdCommand> DecideInitialise(const PdState& state, ClusterId cluster, uint32_t replicas,
                                   const PdConfig& config = {});

/// `others_alive`: lives of stores that were heard a moment ago. kWrongTarget (another cluster), kAlreadyExists (the
/// address is another store's; another life of this store is running), kConflict (the store was removed; this life of
/// it is over), kUnavailable (not initialised), kInvalidArgument.
Result<PdCommand> DecideRegister(const PdState& state, const Registration& store,
                                 const std::vector<StoreLife>& others_alive);

/// Names the founders of the first two regions, one of all raw and one of all transactional data, as soon as there are
/// as many of `alive` as a region has replicas. kUnavailable says how many are missing.
Result<PdCommand> DecideFounding(const PdState& state, const std::vector<StoreLife>& alive);
/// The replicas that a store shall create because it is their founder. None once a region goes on without it.
std::vector<Region> FoundedBy(const PdState& state, StoreLife life);

/// kNotFound; kConflict if too few others are left to hold the replicas.
Result<PdCommand> DecideDrain(const PdState& state, StoreId store);
/// Ends draining.
Result<PdCommand> DecideKeep(const PdState& state, StoreId store);
/// Removes a drained store for good. kConflict names a region that still has a replica there.
Result<PdCommand> DecideRemove(const PdState& state, StoreId store);

/// From now on regions shall have so many. kConflict if there are fewer stores.
Result<PdCommand> DecideReplicas(const PdState& state, uint32_t replicas);
Result<PdCommand> DecideConfig(const PdState& state, const PdConfig& config);

}  // namespace orrery
