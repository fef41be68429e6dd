#pragma once

#include <algorithm>

#include "faults/cluster/sim_cluster.h"

namespace orrery::faults {

/// Follows the long pauses of stores, after which they drop their clients' input for a moment. Changes nothing in the
/// world.
class PauseWatch {
 public:
  /// After every event. Whether no store is in such a pause, or has just left it.
  bool AllSettled(SimCluster& cluster) {
    const Duration now = cluster.world().Now();
    for (const StoreId store : cluster.stores()) {
      const Duration resumes = cluster.world().StalledUntil(NodeIdOf(store));
      if (resumes > now + kLongPause) settled_ = std::max(settled_, resumes + kSettling);
    }
    return now >= settled_;
  }

 private:
  static constexpr Duration kLongPause = milliseconds(500);
  static constexpr Duration kSettling = seconds(1);

  Duration settled_{};
};

}  // namespace orrery::faults
