#pragma once

#include <cstdint>
#include <string_view>

/// How unsuitable a store is as a leader. A leader hands over to a voter whose store has a lower rank, and the
/// placement driver balances leaders among the stores of the lowest. The numbers travel on the wire: never change them.
namespace orrery {

/// Up to this, a rank is the position of the store's zone in placement.leader_zones.
inline constexpr uint32_t kZoneRankMax = 99;
inline constexpr uint32_t kSlowRank = 200;
inline constexpr uint32_t kLowSpaceRank = 300;
inline constexpr uint32_t kMaintenanceRank = 400;
inline constexpr uint32_t kDamagedRank = 450;
inline constexpr uint32_t kStalledRank = 500;

/// Why a store has a rank above 0, to follow "store N ".
constexpr std::string_view LeaderRankReason(uint32_t rank) {
  if (rank >= kStalledRank) return "has a stalled disk";
  if (rank >= kDamagedRank) return "is damaged";
  if (rank >= kMaintenanceRank) return "is in maintenance";
  if (rank >= kLowSpaceRank) return "is nearly full";
  return rank >= kSlowRank ? "is slow" : "is in a less preferred zone";
}

}  // namespace orrery
