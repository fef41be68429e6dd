#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>

#include "faults/capsule/fault_entry.h"

namespace orrery::faults {

/// Checks that the cluster's time gets no further ahead than the wall clocks of a majority of its voters have ever
/// been. The voters are the stores whose clocks count (docs/operate/deployment.md#clocks). Pure.
class ClusterClockInvariant {
 public:
  /// Stores 1 to `founders` are the first voters. `epoch` is the true time when the world began.
  ClusterClockInvariant(uint32_t founders, WallTime epoch);

  /// From now on a majority of these counts, too: a store may go by any membership that it has applied.
  void OnVoters(const std::set<NodeId>& voters);
  /// An operator has set the cluster's time to `time_ms` at the world's time `now`, as `orrery recover` does.
  void OnTimeSet(uint64_t time_ms, Duration now);
  void OnFault(const FaultEntry& fault);
  /// `times_ms`: the cluster's time as the running stores know it at the world's time `now`. Empty while the
  /// invariant holds, else what is wrong.
  std::string Look(std::span<const uint64_t> times_ms, Duration now) const;

 private:
  struct Offset {
    Duration present{};
    Duration highest{};
  };

  void UpdateBound();

  std::set<std::set<NodeId>> memberships_;
  std::map<NodeId, Offset> offsets_;
  Duration majority_ahead_{};
  int64_t drift_ppb_ = 0;  ///< The fastest that a fault has made any clock run.
  int64_t epoch_ms_;
};

}  // namespace orrery::faults
