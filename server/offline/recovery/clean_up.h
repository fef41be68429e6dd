#pragma once

#include <functional>
#include <set>

#include "server/offline/recovery/plan.h"

namespace orrery {
class Engine;
class StoreDirectory;
}  // namespace orrery

/// The steps of ApplyPlan that remove things. Each may be repeated after a crash. Errors are kCorruption and those of
/// the engine. All suspend.
namespace orrery::recovery {

/// Removes the logs and state machines of all regions but `staying` and the placement driver's, and writes the
/// tombstones. Durable on return, with everything before it.
Status RemoveReplicas(StoreDirectory& directory, const Plan& plan, const std::set<RegionId>& staying);

/// Deletes all rows in [begin, end). An empty `end` is the end of all keys. Durable on return.
Status ClearRange(Engine& engine, ByteView begin, ByteView end);

/// Deletes all rows outside the ranges of these replicas. Durable on return.
Status ClearOtherRows(StoreDirectory& directory, const std::set<RegionId>& holders);

/// Told of a lock before it is removed.
using LockListener = std::function<void(ByteView row_key, Timestamp start)>;

/// Removes the locks in the region's range of transactions that began at or before `removal_point`. Not synced.
Status RollBackOldLocks(StoreDirectory& directory, const Region& region, Timestamp removal_point,
                        const LockListener& listener);

}  // namespace orrery::recovery
