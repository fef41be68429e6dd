#pragma once

#include "txn/leaders.h"

/// Removes keys with all that is stored about them, in portions through the log. Whether transactions are at work there
/// is not looked at.
namespace orrery::txn {

/// Removes rows of the keys in [begin, end) that lie in the region, as many as fit into one portion. True: nothing is
/// left. `tells_feeds`: the region remembers it as an ErasedRange, which takes a timestamp. Errors as those of
/// Commands. Suspends.
Result<bool> RemoveSomeRows(Leaders& leaders, RegionId region, ByteView begin, ByteView end, bool tells_feeds,
                            Deadline deadline);

/// Drops all rows of a deleted keyspace in the region of `turn`, by one entry of its log. kConflict unless the region
/// has closed the keyspace, and kBusy while a job has closed a part of it. Other errors as those of Commands. Requires:
/// cluster version 5, and `keyspace` is not the default one. Suspends.
Status DropKeyspace(Leaders& leaders, Turn& turn, Keyspace keyspace, Deadline deadline);

/// Whether any row of the range is left in this state. Suspends.
Result<bool> HasRows(const RegionSnapshot& snapshot, ByteView begin, ByteView end);

}  // namespace orrery::txn
