#pragma once

#include "txn/leaders.h"

/// How old versions disappear from a region, in portions through its log. The order for the whole cluster: each region
/// enters the safe point (Leaders::AdoptSafePoint, EnterSafePoint) and ends all locks of transactions that began at or
/// before it (FindOldLocks); once all have, each removes versions (FindGarbage, EnterRemoval, RemoveSomeGarbage).
///
/// All functions suspend; errors are those of Commands.
namespace orrery::txn {

/// Writes the safe point to the region's log. On return, whatever a transaction that began at or before it has locked
/// is applied. Requires: `leaders` have adopted it.
Status EnterSafePoint(Leaders& leaders, RegionId region, Timestamp safe, Deadline deadline);

struct OldLock {
  Bytes row_key;
  LockRecord lock;
};
/// Locks of transactions that began at or before `safe`, from `from` on, at most `limit`.
Result<std::vector<OldLock>> FindOldLocks(Leaders& leaders, RegionId region, Timestamp safe, ByteView from,
                                          size_t limit, Deadline deadline);

/// Keys that have something to be removed, as far as a look can tell.
struct GarbageSearch {
  std::vector<Bytes> row_keys;  ///< In order.
  Bytes next;                   ///< Where the next search begins; empty: at the end.
  uint64_t garbage_rows = 0;
  uint64_t kept_rows = 0;
  uint64_t young_rows = 0;  ///< Those of the kept ones that are above the removal point.
  Timestamp newest;         ///< Of those.
};
/// Reads a portion of the versions from `from` on, and begins no further key once it has kept `kept_rows_max`, which is
/// positive. It skips the tables without versions above `floor`. Errors of the engine. Requires: no key would have
/// garbage if it had only its versions up to `floor`.
Result<GarbageSearch> FindGarbage(const RegionSnapshot& snapshot, ByteView from, Timestamp removed,
                                  uint64_t kept_rows_max, Timestamp floor = {});

/// From now on records up to `removed` may be missing. Requires: no lock of a transaction that began at or before it is
/// left in any region.
Status EnterRemoval(Leaders& leaders, RegionId region, Timestamp removed, Deadline deadline);

/// Where a portion of garbage begins. A plain value.
struct GarbageCursor {
  Bytes row_key;
  /// Within a key that has more records than a portion: the newest one that is still to be looked at. Else zero.
  Timestamp from;
  bool is_hidden = false;   ///< Whether a put or delete above `from` hides the rest from all readers.
  bool is_deleted = false;  ///< Whether that is a delete, which has to go last.
};

/// Removes a portion of the versions of `row_keys` up to the region's removal point. They are in order, and begin with
/// that of `from`. Returns where the next portion begins; its key is empty if there is none.
Result<GarbageCursor> RemoveSomeGarbage(Leaders& leaders, RegionId region, const std::vector<Bytes>& row_keys,
                                        const GarbageCursor& from, Deadline deadline);

}  // namespace orrery::txn
