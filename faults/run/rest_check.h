#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "faults/cluster/sim_cluster.h"
#include "faults/run/failure.h"
#include "faults/state/led_regions.h"

namespace orrery::faults {

/// The reason why a cluster is not at rest. Both fields are empty if it is at rest.
struct RestComplaint {
  std::string symptom;
  std::string words;
};

/// Remembers which regions have slept, and which have had an index of changes, at a checkpoint of a feed over all keys.
class SleepRecord {
 public:
  explicit SleepRecord(bool serves_redis) : serves_redis_(serves_redis) {}

  /// Names one of `regions` that holds transactional keys and has yet to do one of the two. `led` is from all stores.
  RestComplaint AtCheckpoint(const std::map<RegionId, Region>& regions, std::span<const LedRegion> led);

 private:
  bool serves_redis_;
  std::set<RegionId> slept_;
  std::set<RegionId> indexed_;
};

/// The invariant "no-rest", for a healed cluster whose clients have ended: while a change feed follows all keys, each
/// idle region builds an index and sleeps at one of its checkpoints, and after that feed has gone no store keeps an
/// index of changes. Runs the world, and ends without a failure of its own once `is_broken`, which is asked after every
/// event. Requires a cluster version with change feeds.
std::optional<Failure> CheckRest(SimCluster& cluster, const std::function<bool()>& is_broken);

}  // namespace orrery::faults
