#pragma once

#include <vector>

#include "api/fence.h"
#include "raft/kv/command.h"
#include "raft/region/region_snapshot.h"
#include "txn/mvcc/read_view.h"

/// Bounded walks over one state of a region, for backup and restore. Each covers [range.begin, next), where `next` lies
/// beyond range.begin unless a lock stands there. Requires: the region holds all of `range`, whose keys are of one
/// mode. All suspend. kCorruption: a row cannot be decoded.
namespace orrery {

struct LockedRow {
  Bytes row_key;
  txn::LockRecord lock;
};

struct ExportPage {
  Bytes rows;  ///< As in api/backup_rows.h.
  Bytes next;
  std::vector<LockedRow> locks;  ///< If any, the first stands at `next`, and nobody knows its transaction's outcome.
};

/// The raw rows that have not expired by `now_ms`. The page ends with the row that reaches `bytes_max`.
Result<ExportPage> ExportRawRows(const RegionSnapshot& snapshot, const KeySpan& range, uint64_t now_ms,
                                 size_t bytes_max);
/// The transactional rows that `view` shows. Requires: view.committed is empty.
Result<ExportPage> ExportVersions(const RegionSnapshot& snapshot, const KeySpan& range, const txn::ReadView& view,
                                  size_t bytes_max);

struct Occupancy {
  Bytes next;
  Bytes occupied;           ///< A key that has a value or a lock; then `next` means nothing.
  Timestamp newest_record;  ///< Of the commits and rollbacks that were passed.
};
Result<Occupancy> FindRawRow(const RegionSnapshot& snapshot, const KeySpan& range, uint64_t now_ms);
Result<Occupancy> FindVersionOrLock(const RegionSnapshot& snapshot, const KeySpan& range);

struct Erasure {
  std::vector<RowChange> rows;
  Bytes next;
};
/// Deletions of all raw rows.
Result<Erasure> EraseRawRows(const RegionSnapshot& snapshot, const KeySpan& range);
/// Deletions of the versions that the job of `fence` has written. Older history stays.
Result<Erasure> EraseVersionsOf(const RegionSnapshot& snapshot, const KeySpan& range, const Fence& fence);

}  // namespace orrery
