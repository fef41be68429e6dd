#pragma once

#include <vector>

#include "workloads/requests/episode.h"

/// The key areas to which a restricted user sends generated requests. Below its `root`, which ends with a slash, the
/// user has one area for each kind of grant, and may read the keys that directly follow each area. Nothing here
/// suspends.
namespace orrery {

/// The user must have these grants, no others below `root`, and none on the keyspace before the last.
std::vector<accesspb::Grant> AreaGrants(const Bytes& root);

/// An episode in one of the areas, or in a keyspace without grants. `number` grows with each episode of the user.
EpisodePlan DrawGrantedEpisode(const Bytes& root, uint64_t number, Random& random);

}  // namespace orrery
