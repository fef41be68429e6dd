#pragma once

#include <functional>
#include <set>
#include <span>

#include "faults/cluster/electorate.h"
#include "runtime/base/time.h"

namespace orrery::faults {

/// Returns the total pause time of the stores that vote in a group of exactly two voters. Such a group has no quorum
/// while either is paused. The pauses of other processes do not count.
inline Duration PausesOfNeededVoters(std::span<const Electorate> groups,
                                     const std::function<Duration(StoreId)>& paused) {
  std::set<StoreId> needed;
  for (const Electorate& group : groups) {
    for (const std::set<StoreId>& voters : group.halves) {
      if (voters.size() == 2) needed.insert(voters.begin(), voters.end());
    }
  }
  Duration sum{};
  for (const StoreId store : needed) sum += paused(store);
  return sum;
}

}  // namespace orrery::faults
