#pragma once

#include <optional>
#include <vector>

#include "raft/region/region_snapshot.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/key_span.h"
#include "txn/mvcc/records.h"

/// These functions find committed puts and deletes in a snapshot of a region. Each does bounded work, and narrows its
/// area to what it has covered. Requires: the region holds the area's keys, and no bound lies among the versions of a
/// key. All suspend, and fail with kCorruption if a row cannot be decoded.
namespace orrery::txn {

/// Selects the commits to the row keys `keys` with timestamps in (from, to]. `keys` must have an end. Narrowing an area
/// changes only `keys.end` and `to`.
struct ChangeArea {
  KeySpan keys;
  Timestamp from;
  Timestamp to;
};

/// The timestamp and row key at which a commit record may exist.
struct ChangeHint {
  Timestamp commit;
  Bytes row_key;

  friend auto operator<=>(const ChangeHint&, const ChangeHint&) = default;
};

/// A committed put or delete of one key.
struct CommittedChange {
  Bytes row_key;
  Timestamp commit;
  Timestamp start;  ///< The transaction's start timestamp; zero for a row of an initial image (see ScanChanges).
  std::optional<Bytes> value;  ///< Absent if the key was deleted.
};

/// A lock that holds back a change feed, because its transaction may still commit.
struct BlockingLock {
  Bytes row_key;
  LockRecord lock;
};

/// Narrows `area` so that no locked transaction can still commit in it. It may become empty, with `to` == `from`.
/// `passed` returns a timestamp up to which a lock's transaction is known not to commit, or zero. Returns some of the
/// locks that could commit before `overdue`.
Result<std::vector<BlockingLock>> StopAtLocks(const RegionSnapshot& snapshot, ChangeArea& area, Timestamp overdue,
                                              FunctionRef<Timestamp(const LockRecord&)> passed);

/// Returns a hint for each change in `area`, in key order. Requires: a non-empty area. It leaves one.
Result<std::vector<ChangeHint>> ScanHints(const RegionSnapshot& snapshot, ChangeArea& area);

// The functions below stop after the change that reaches `bytes_max`. They require a non-empty area, and leave one.

/// Finds the changes by scanning the tables with later versions, and orders them by key, then by commit. With
/// `with_image`, it scans all tables, and the changes at from + 1 are replaced by an initial image: a put at that time
/// for each key that exists then.
Result<std::vector<CommittedChange>> ScanChanges(const RegionSnapshot& snapshot, ChangeArea& area, bool with_image,
                                                 size_t bytes_max);
/// Reads the changes at `hints`, and orders them by commit, then by key. `hints` must be ascending, lie in the area,
/// and include all its changes.
Result<std::vector<CommittedChange>> ReadChanges(const RegionSnapshot& snapshot, ChangeArea& area,
                                                 std::vector<ChangeHint> hints, size_t bytes_max);

}  // namespace orrery::txn
