#include "txn/garbage.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "txn/decide/garbage.h"
#include "txn/mvcc/reader.h"

namespace orrery::txn {
namespace {

constexpr size_t kSearchedRows = 4096;
constexpr size_t kPortionKeys = 256;
constexpr size_t kPortionRows = 1024;

/// Keys that have something to be removed, as far as a look can tell.
struct Search {
  std::vector<Bytes> row_keys;
  Bytes next;  ///< Where the next search begins; empty: at the end.
};

/// A key with more than one record up to `removed`, or with one that is no put, has garbage.
Result<Search> FindGarbage(const RegionSnapshot& snapshot, ByteView from, Timestamp removed) {
  Search search;
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kWrite, from, "");
  Bytes key;
  size_t old_records = 0;
  size_t rows = 0;
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(row->key()));
    if (parts.row_key != key) {
      if (rows >= kSearchedRows || search.row_keys.size() >= kPortionKeys) {
        search.next = parts.row_key;
        break;
      }
      key = parts.row_key;
      old_records = 0;
    }
    ++rows;
    if (parts.at > removed) continue;
    ORRERY_ASSIGN_OR_RETURN(const CommitRecord record, DecodeCommit(row->value()));
    if (++old_records == 1 && record.kind == CommitKind::kPut) continue;
    if (search.row_keys.empty() || search.row_keys.back() != key) search.row_keys.push_back(key);
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return search;
}

Result<RowChanges> GarbageOf(const RegionSnapshot& snapshot, const Bytes& row_key, Timestamp removed) {
  VersionWalk walk(snapshot, row_key, removed);
  std::vector<Version> versions;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<Version> version, walk.Next());
    if (!version) return DecideGarbage(row_key, versions);
    versions.push_back(*std::move(version));
  }
}

}  // namespace

Status EnterSafePoint(Leaders& leaders, RegionId region, Timestamp safe, Deadline deadline) {
  // The second time everything is applied that was proposed while the first was on its way.
  for (int i = 0; i < 2; ++i) {
    ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders.Begin(region, {}, deadline));
    const GarbagePoints points{.safe = std::max(safe, turn.garbage().safe), .removed = turn.garbage().removed};
    ORRERY_RETURN_IF_ERROR(turn.RaiseGarbage(points));
  }
  return Status::Ok();
}

Result<std::vector<OldLock>> FindOldLocks(Leaders& leaders, RegionId region, Timestamp safe, ByteView from,
                                          size_t limit, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders.Begin(region, {}, deadline));
  std::vector<OldLock> locks;
  const std::unique_ptr<EngineIterator> row = turn.snapshot().Scan(ColumnFamily::kLock, from, "");
  for (row->SeekToFirst(); row->Valid() && locks.size() < limit; row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(LockRecord lock, DecodeLock(row->value()));
    if (lock.start <= safe) locks.push_back({.row_key = Bytes(row->key()), .lock = std::move(lock)});
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  ORRERY_RETURN_IF_ERROR(turn.Apply({}, deadline));
  return locks;
}

Status EnterRemoval(Leaders& leaders, RegionId region, Timestamp removed, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders.Begin(region, {}, deadline));
  ORRERY_ASSERT(removed <= turn.garbage().safe);
  if (removed <= turn.garbage().removed) return Status::Ok();
  return turn.RaiseGarbage({.safe = turn.garbage().safe, .removed = removed});
}

Result<Bytes> RemoveSomeGarbage(Leaders& leaders, RegionId region, ByteView from, Deadline deadline) {
  Search search;
  {
    ORRERY_ASSIGN_OR_RETURN(Turn look, leaders.Begin(region, {}, deadline));
    ORRERY_ASSIGN_OR_RETURN(search, FindGarbage(look.snapshot(), from, look.garbage().removed));
    ORRERY_RETURN_IF_ERROR(look.Check());
  }
  if (search.row_keys.empty()) return search.next;
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders.Begin(region, search.row_keys, deadline));
  std::vector<RowChange> rows;
  const size_t rows_max = leaders.runtime().probes.Buggify("txn.garbage.small_portion", 0.5) ? 2 : kPortionRows;
  for (const Bytes& row_key : search.row_keys) {
    ORRERY_ASSIGN_OR_RETURN(RowChanges garbage, GarbageOf(turn.snapshot(), row_key, turn.garbage().removed));
    bool cut = false;
    for (RowChange& row : garbage) {
      // Never between a record and its value.
      cut = rows.size() >= rows_max && row.family == ColumnFamily::kWrite;
      if (cut) break;
      rows.push_back(std::move(row));
    }
    if (!cut) continue;
    search.next = row_key;  // The rest of this key comes with the next portion.
    break;
  }
  ORRERY_RETURN_IF_ERROR(turn.Apply(rows, deadline));
  if (!rows.empty()) ORRERY_PROBE(leaders.runtime().probes, "txn.garbage.removed");
  return search.next;
}

}  // namespace orrery::txn
