#pragma once

#include "txn/leaders.h"

/// How old versions disappear from a region, in portions through its log. The order for the whole cluster: each region
/// enters the safe point (EnterSafePoint) and ends all locks of transactions that began at or before it (FindOldLocks);
/// once all have, each removes versions (EnterRemoval, then RemoveSomeGarbage).
///
/// All functions suspend; errors are those of Commands.
namespace orrery::txn {

/// On return the region refuses reads below `safe`, and new locks of transactions that began at or before it. Whatever
/// such a transaction has locked is applied.
Status EnterSafePoint(Leaders& leaders, RegionId region, Timestamp safe, Deadline deadline);

struct OldLock {
  Bytes row_key;
  LockRecord lock;
};
/// Locks of transactions that began at or before `safe`, from `from` on, at most `limit`.
Result<std::vector<OldLock>> FindOldLocks(Leaders& leaders, RegionId region, Timestamp safe, ByteView from,
                                          size_t limit, Deadline deadline);

/// From now on records up to `removed` may be missing. Requires: no lock of a transaction that began at or before it is
/// left in any region.
Status EnterRemoval(Leaders& leaders, RegionId region, Timestamp removed, Deadline deadline);

/// Where a portion of garbage begins. A plain value; the default one is the start of the region.
struct GarbageCursor {
  Bytes row_key;
  /// Within a key that has more records than a portion: the newest one that is still to be looked at. Else zero.
  Timestamp from;
  bool is_hidden = false;  ///< Whether a put or delete above `from` hides the rest from all readers.
};

/// Removes a portion of the versions up to the region's removal point. Returns where the next portion begins; its key
/// is empty if there is none.
Result<GarbageCursor> RemoveSomeGarbage(Leaders& leaders, RegionId region, const GarbageCursor& from,
                                        Deadline deadline);

}  // namespace orrery::txn
