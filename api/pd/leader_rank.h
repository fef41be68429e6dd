#pragma once

#include <cstdint>
#include <string_view>

/// A store's *leader rank* says how unsuitable it is as a leader. A leader hands over to a voter whose store has a
/// lower rank, and PD balances leaders among the stores of the lowest rank. The numbers are sent on the wire: never
/// change them.
namespace orrery {

/// A rank up to this value is the position of the store's zone in placement.leader_zones.
inline constexpr uint32_t kZoneRankMax = 99;
inline constexpr uint32_t kSlowRank = 200;
inline constexpr uint32_t kLowSpaceRank = 300;
inline constexpr uint32_t kMaintenanceRank = 400;
inline constexpr uint32_t kDamagedRank = 450;
inline constexpr uint32_t kUnreachableRank = 470;
inline constexpr uint32_t kStalledRank = 500;

/// Explains a rank above 0, in words that complete the sentence "store N ...".
constexpr std::string_view LeaderRankReason(uint32_t rank) {
  if (rank >= kStalledRank) return "has a stalled disk";
  if (rank >= kUnreachableRank) return "cannot be reached at its address";
  if (rank >= kDamagedRank) return "is damaged";
  if (rank >= kMaintenanceRank) return "is in maintenance";
  if (rank >= kLowSpaceRank) return "is nearly full";
  return rank >= kSlowRank ? "is slow" : "is in a less preferred zone";
}

}  // namespace orrery
