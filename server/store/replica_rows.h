#pragma once

#include "raft/region/peer.h"

namespace orrery {

/// Returns true if background work may read the rows of the replica `peer`; false if it is null. Does not suspend.
inline bool HasRows(const Peer* peer) {
  return peer != nullptr && peer->region_id() != kPdRegion && peer->initialised() && !peer->installing() &&
         !peer->stopped() && !peer->frozen();
}

}  // namespace orrery
