#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "faults/cluster/sim_cluster.h"

namespace orrery::faults {

/// Measures what the stores of a run cost. Changes nothing in the world.
///
///   bytes_written, bytes_sent     sums over all stores
///   heap_bytes_max                of one store (sim::NodeCost)
///   queued_bytes_max              messages of one store that wait for the network
///   waiting_events_max            that wait for the loop of one store
///   unapplied_entries_max         committed anywhere and not yet applied by one running store, over its regions
///   time_ahead_ms_max, time_behind_ms_max   the newest time of the cluster that a store knows, against true time
///
/// All but the first three are sampled every 100 ms.
class CostMeter {
 public:
  /// `cluster` outlives the meter. `epoch` is the true time when its world began.
  CostMeter(SimCluster& cluster, WallTime epoch) : cluster_(cluster), epoch_(epoch) {}

  /// After every event.
  void Look();
  /// By the names above.
  std::map<std::string, uint64_t> Costs() const;

 private:
  SimCluster& cluster_;
  WallTime epoch_;
  Duration next_look_{};
  uint64_t queued_bytes_ = 0;
  uint64_t waiting_events_ = 0;
  uint64_t unapplied_entries_ = 0;
  int64_t ahead_ms_ = 0;
  int64_t behind_ms_ = 0;
};

}  // namespace orrery::faults
