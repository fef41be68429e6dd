#pragma once

#include <optional>
#include <vector>

#include "raft/region/region_snapshot.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/key_span.h"
#include "txn/mvcc/records.h"

/// Finds committed puts and deletes in one state of a region. Each function does bounded work, and narrows its area to
/// what it has covered. Requires: the region holds the area's keys, and no bound lies among the versions of a key. All
/// suspend. kCorruption: a row cannot be decoded.
namespace orrery::txn {

/// The commits in (from, to] to some row keys, which have an end. Narrowing keeps keys.begin and `from`.
struct ChangeArea {
  KeySpan keys;
  Timestamp from;
  Timestamp to;
};

/// Where a commit record may stand.
struct ChangeHint {
  Timestamp commit;
  Bytes row_key;

  friend auto operator<=>(const ChangeHint&, const ChangeHint&) = default;
};

struct CommittedChange {
  Bytes row_key;
  Timestamp commit;
  Timestamp start;             ///< Zero in an image.
  std::optional<Bytes> value;  ///< Absent: a delete.
};

struct BlockingLock {
  Bytes row_key;
  LockRecord lock;
};

/// Narrows `area` so that no lock can still commit in it; it may become empty, with `to` == `from`. `passed` gives a
/// timestamp up to which a lock's transaction is known not to commit, or zero. Returns some of the locks that could
/// commit before `overdue`.
Result<std::vector<BlockingLock>> StopAtLocks(const RegionSnapshot& snapshot, ChangeArea& area, Timestamp overdue,
                                              FunctionRef<Timestamp(const LockRecord&)> passed);

// These end with the change that reaches `bytes_max`, and never leave the area empty. Requires: it is not.

/// Reads all versions of the keys. `with_image`: instead of the changes at from + 1, it returns a put at that time for
/// each key that exists then. By key, then by commit.
Result<std::vector<CommittedChange>> ScanChanges(const RegionSnapshot& snapshot, ChangeArea& area, bool with_image,
                                                 size_t bytes_max);
/// Reads only at `hints`, which are ascending, lie in the area, and include all its changes. By commit, then by key.
Result<std::vector<CommittedChange>> ReadChanges(const RegionSnapshot& snapshot, ChangeArea& area,
                                                 std::vector<ChangeHint> hints, size_t bytes_max);

}  // namespace orrery::txn
