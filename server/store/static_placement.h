#pragma once

#include <optional>
#include <vector>

#include "pd/service/majority_clock.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/fiber/task.h"

namespace orrery {

class KnownTime;
class Store;
struct Runtime;

/// Placement in a cluster without a placement driver: one region holds every key, operators change its members by hand,
/// and each store takes the time that a majority of the voters' wall clocks has reached. Such data cannot be converted,
/// so this mode stays, and gets no new features. Its counterpart is DriverPlacement. Owned by the node. Nothing here
/// suspends.
class StaticPlacement {
 public:
  /// Whether a store with these Raft groups may belong to such a cluster.
  static bool Allows(const std::vector<RegionId>& groups);
  /// For a store that is configured with a placement driver: kInvalidArgument if its cluster was founded without one.
  static Status CheckNotStatic(Store& store);

  /// Begins to keep `time`, which stays 0 until the store has a replica and a majority has answered. The references
  /// outlive it.
  StaticPlacement(Runtime& runtime, Store& store, MajorityClock& clocks, KnownTime& time);

 private:
  void PollClocks(Runtime& runtime, Store& store, MajorityClock& clocks, KnownTime& time);

  std::optional<ClockReading> reading_;
  Task poll_;
  Task clock_;
};

}  // namespace orrery
