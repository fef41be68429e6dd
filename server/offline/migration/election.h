#pragma once

#include <span>
#include <string>

#include "server/offline/migration/format0.h"

/// Chooses the replica that has every acknowledged write, which is the one that would win a Raft election. Pure.
namespace orrery::migrate {

/// A data directory whose replica could be the source of the migration.
struct Candidate {
  std::string path;  ///< For messages.
  StoreLife life;
  Format0Replica replica;
};

/// Invalid if this incarnation of the store is no member.
PeerId PeerOf(const raft::ConfState& membership, const StoreLife& life);
/// kConflict, naming the stores that are missing, unless `present` is a majority (of both halves of a joint
/// membership).
Status CheckMajority(const raft::ConfState& membership, std::span<const PeerId> present);
/// kWrongTarget if the candidate has data and no member in common with `membership`.
Status CheckRelated(const raft::ConfState& membership, const Candidate& candidate);

/// The position of the winner in `candidates`, which is not empty. It has no membership only if the cluster was never
/// initialised. kConflict: no majority. kWrongTarget: directories of different clusters.
Result<size_t> ElectSource(std::span<const Candidate> candidates);

}  // namespace orrery::migrate
