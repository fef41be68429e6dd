#pragma once

#include <vector>

#include "api/fence.h"
#include "raft/kv/command.h"
#include "raft/region/region_snapshot.h"
#include "txn/mvcc/read_view.h"

/// Bounded scans of one snapshot of a region, for backup and restore. Each covers [range.begin, next), where `next` is
/// after range.begin unless that key is locked. Requires: the region holds all of `range`, whose keys are all raw or
/// all transactional. All functions suspend, and fail with kCorruption if a row cannot be decoded.
namespace orrery {

/// A row whose lock blocks an export.
struct LockedRow {
  Bytes row_key;
  txn::LockRecord lock;
};

/// The rows that one step of an export has read, and the key `next` at which it continues.
struct ExportPage {
  Bytes rows;  ///< The rows, encoded as api/backup_rows.h describes.
  Bytes next;
  std::vector<LockedRow> locks;  ///< The locks that the client must resolve to go on. The first, if any, is on `next`.
};

/// Exports the raw rows that have not expired by `now_ms`. The page ends with the row that reaches `bytes_max`.
Result<ExportPage> ExportRawRows(const RegionSnapshot& snapshot, const KeySpan& range, uint64_t now_ms,
                                 size_t bytes_max);
/// Exports the transactional rows that are visible in `view`. Unless `since` is zero, it exports only the keys that
/// were put or deleted after then, with their deletions. Requires: view.committed is empty.
Result<ExportPage> ExportVersions(const RegionSnapshot& snapshot, const KeySpan& range, const txn::ReadView& view,
                                  size_t bytes_max, Timestamp since = {});

/// The result of one step of checking that a range is empty. The check continues at `next`.
struct Occupancy {
  Bytes next;
  Bytes occupied;  ///< A key that has a value or a lock, or empty if none was found. If set, `next` is meaningless.
  Timestamp newest_record;  ///< The newest timestamp among the commit and rollback records that were scanned.
};
Result<Occupancy> FindRawRow(const RegionSnapshot& snapshot, const KeySpan& range, uint64_t now_ms);
Result<Occupancy> FindVersionOrLock(const RegionSnapshot& snapshot, const KeySpan& range);

/// The deletions of one step of erasing a range, and the key `next` at which it continues.
struct Erasure {
  std::vector<RowChange> rows;
  Bytes next;
};
/// Returns deletions for the next raw rows of `range`.
Result<Erasure> EraseRawRows(const RegionSnapshot& snapshot, const KeySpan& range);
/// Returns deletions for the next versions that the job of `fence` has written. Older versions stay.
Result<Erasure> EraseVersionsOf(const RegionSnapshot& snapshot, const KeySpan& range, const Fence& fence);

}  // namespace orrery
