#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/base/time.h"

namespace orrery::faults {

/// The most spare stores in a simulated cluster. Its founders are the members of one Raft group, so they are at most
/// nine. Further stores are its spares, on which a placement driver puts replicas as on any other.
inline constexpr uint32_t kSparesMax = 200;

/// The most founders that `ctl init` makes of stores that join.
inline constexpr uint32_t kJoinedFoundersMax = 3;

/// The PD settings of a simulated cluster. Capsules that name none of them were recorded with the defaults.
struct PlacementShape {
  uint32_t replicas = 3;                 ///< 1 to 9; never more than the founding stores count.
  Duration versions_kept = seconds(12);  ///< The retention. 1 s to 1 h.
  Duration silent_after = seconds(20);   ///< As PlacementConfig's. 5 s to 1 h.
  Duration down_after = minutes(30);     ///< At least `silent_after`, at most 1 h.
  /// The label "zone" of the machines: they are dealt out to these in turn. Empty: as ClusterShape::labels says.
  std::vector<std::string> zones = {};

  bool operator==(const PlacementShape&) const = default;
};

}  // namespace orrery::faults
