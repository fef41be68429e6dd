#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "faults/cluster/electorate.h"

namespace orrery::faults {

class SimCluster;

/// The true state of one Raft group at one moment, as far as it decides whether a store may stop.
struct TrueVoters {
  Electorate electorate;
  uint64_t conf_version = 0;
  /// The members that are down, or run on another disk than the group counts on, with their numbers of boots.
  std::map<StoreId, uint64_t> absent = {};
};
using TrueGroups = std::map<RegionId, TrueVoters>;

/// Does not suspend, and changes nothing.
TrueGroups TrueGroupsOf(SimCluster& cluster);

/// "stop-keeps-majority": `ctl store can-stop` agrees only if each group in which `store` votes has a majority without
/// it. The survey began at `before` and ended at `after`, so it is held only to what was true throughout. Returns the
/// group that needs the store, in words; empty if there is none. Pure.
std::string CheckStopPermit(StoreId store, const TrueGroups& before, const TrueGroups& after);

}  // namespace orrery::faults
