#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "tests/cluster/cluster_fixture.h"

namespace orrery {

class PdLeader;

/// A finalized cluster of many stores and regions, with the default tick. Store n stands in zone (n - 1) % 3, and the
/// first three hold the placement driver. Functions that return a Status or a Result run the world.
class LargeScene {
 public:
  static constexpr uint64_t kZones = 3;

  LargeScene(uint64_t stores, uint64_t seed);

  /// Until the first regions have leaders.
  Status Found();
  /// Splits until there are so many regions, half of them raw. Each count must be a multiple of those before it.
  Status SplitInto(uint64_t regions);
  /// As `ctl config set`.
  Status Set(const std::map<std::string, std::string>& settings);
  /// Looks at `is_done` five times a second. kTimeout names `what`; kConflict: an invariant was broken.
  Status Await(const std::string& what, Duration limit, const std::function<bool()>& is_done);
  /// Asks the placement driver from the operator's process, `times` in a row. Returns the last answer.
  Result<Bytes> AskPd(RpcMethod method, const Bytes& request, uint32_t times = 1);

  /// The store that leads the placement driver in the newest term; invalid if none does.
  StoreId PdStore();
  /// Its state; null if none does. Valid until the world runs.
  const PdLeader* Pd();
  /// Whether it knows a leader for every region, on a store that is up, and the regions leave no gap.
  bool KnowsAllLeaders();
  /// That, and it has no operator under way or to come, and no region has a learner or a member that lags.
  bool IsSettled();
  /// Replicas of data regions that do not sleep, on the stores that are up.
  uint64_t AwakeReplicas();

  /// The key at the `part`-th of `parts` equal steps through the keys that SplitInto divides.
  static Bytes KeyAt(uint64_t part, uint64_t parts);

  Cluster& cluster() { return cluster_; }

 private:
  Cluster cluster_;
  uint64_t stores_;
};

}  // namespace orrery
