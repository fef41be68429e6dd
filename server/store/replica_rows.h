#pragma once

#include "raft/region/peer.h"

namespace orrery {

/// Whether background work may read the rows of a replica, which may be null. Does not suspend.
inline bool HasRows(const Peer* peer) {
  return peer != nullptr && peer->region_id() != kPdRegion && peer->initialised() && !peer->installing() &&
         !peer->stopped() && !peer->frozen();
}

}  // namespace orrery
