#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "faults/capsule/fault_entry.h"

namespace orrery::faults {

/// The cluster's time gets no further ahead than the wall clocks of a majority of the placement driver's members have
/// ever been. Pure.
class ClusterClockInvariant {
 public:
  /// Stores 1 to `members` hold the placement driver.
  explicit ClusterClockInvariant(uint32_t members) : members_(members) {}

  void OnFault(const FaultEntry& fault);
  /// `times_ms`: the cluster's time as the running stores know it at the world's time `now`. The first that is not 0
  /// must come before any clock is set. Empty while the invariant holds, else what is wrong.
  std::string Look(std::span<const uint64_t> times_ms, Duration now);

 private:
  struct Offset {
    Duration present{};
    Duration highest{};
  };

  uint32_t members_;
  std::map<NodeId, Offset> offsets_;
  Duration majority_ahead_{};
  int64_t epoch_ms_ = 0;  ///< The true calendar when the world began; 0: not known yet.
};

}  // namespace orrery::faults
