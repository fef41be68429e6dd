#pragma once

#include <functional>
#include <map>
#include <string>

#include "api/txn_driver_api.h"
#include "client/pd_client.h"
#include "client/txn/lock_resolver.h"
#include "client/txn/region_caller.h"
#include "runtime/base/key_range_map.h"
#include "runtime/base/key_span.h"
#include "runtime/fiber/task.h"
#include "server/store/txn/version_sweeper.h"
#include "txn/garbage.h"
#include "txn/leaders.h"

namespace orrery {

/// Removes old versions from the regions that this store leads (txn/garbage.h), as far as the placement driver says. A
/// fiber of its own. Owned by the node; what it is given outlives it.
class GarbageCollector {
 public:
  struct Parts {
    Runtime& runtime;
    txn::Leaders& leaders;
    PdClient& pd;
    RpcClient& rpc;
    std::vector<StoreId> stores;  ///< Who knows where keys are.
    const Duration& retention;    ///< A short one makes the collector run more often.
    Store& store;
    VersionCounts& counts;
    std::function<bool()> logs_safe_points;  ///< Whether the cluster version requires it.
    std::function<bool()> lacks_space;       ///< Then no garbage may wait.
  };

  explicit GarbageCollector(const Parts& parts);

  void Start();
  /// How many regions the last round could not collect.
  size_t blocked_regions() const { return blockers_.size(); }

 private:
  /// What this store has done for a region in one leadership and one version of it.
  struct Progress {
    Term term;
    uint64_t version = 0;
    Timestamp resolved;
  };

  void Run();
  GarbageReport Report();
  Status ResolveRegion(RegionId region, const txn::Led& led, Timestamp safe);
  Status Resolve(RegionId region, Timestamp safe);
  Status ResolveBatch(const std::vector<txn::OldLock>& locks);
  void ReportBlockers(std::map<RegionId, std::string> blockers);
  Deadline Soon() const;

  Parts parts_;
  TaskGroup behind_;
  RegionCaller regions_;
  VersionSweeper sweeper_;
  std::map<RegionId, Progress> progress_;
  KeyRangeMap<Timestamp> resolved_;  ///< What this store has resolved stays so, in whichever region the keys are.
  std::map<RegionId, std::string> blockers_;  ///< Why regions failed in the last round.
  Task loop_;
};

}  // namespace orrery
