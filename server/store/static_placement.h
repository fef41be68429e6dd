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

/// Holds the placement components of a store in a cluster without PD. One region holds every key, operators change its
/// members by hand, and each store uses the time that a majority of the voters' wall clocks has reached. The data of
/// such a cluster cannot be converted, so this mode stays, but gets no new features. DriverPlacement is its counterpart
/// for a cluster with PD. Owned by the node. No public function suspends.
class StaticPlacement {
 public:
  /// Returns true if a store with these Raft groups may belong to a cluster without PD.
  static bool Allows(const std::vector<RegionId>& groups);
  /// Returns kInvalidArgument if the store's cluster was founded without PD. Call it for a store that is configured
  /// with PD.
  static Status CheckNotStatic(Store& store);

  /// Starts updating `time`, which stays 0 until the store has a replica and a majority has answered. The arguments
  /// must outlive this object.
  StaticPlacement(Runtime& runtime, Store& store, MajorityClock& clocks, KnownTime& time);

 private:
  void PollClocks(Runtime& runtime, Store& store, MajorityClock& clocks, KnownTime& time);

  std::optional<ClockReading> reading_;
  Task poll_;
  Task clock_;
};

}  // namespace orrery
