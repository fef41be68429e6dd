#include "txn/garbage.h"

#include <algorithm>
#include <set>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"
#include "txn/decide/garbage.h"
#include "txn/mvcc/reader.h"

namespace orrery::txn {
namespace {

constexpr TunableSize kSearchedRows("size.txn.garbage.searched_rows", 4096);
constexpr TunableSize kPortionKeys("size.txn.garbage.keys", 256);
constexpr TunableSize kStepsBeforeOldVersion("size.txn.garbage.steps_before_seek", 16);
constexpr size_t kPortionRows = 1024;

struct KeyGarbage {
  RowChanges rows;
  std::optional<GarbageCursor> rest;  ///< Where to go on once the rows are removed, if the key is not done then.
};

/// Reads at most `records_max` records, so that a long history costs its length and not the square of it.
Result<KeyGarbage> GarbageOf(const RegionSnapshot& snapshot, const GarbageCursor& at, Timestamp removed,
                             size_t records_max) {
  VersionWalk walk(snapshot, at.row_key, at.from == Timestamp() ? removed : at.from);
  std::vector<Version> versions;
  std::optional<Version> next;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(next, walk.Next());
    if (!next || versions.size() == records_max) break;
    versions.push_back(*std::move(next));
  }
  if (!next && !at.is_hidden) return KeyGarbage{.rows = DecideGarbage(at.row_key, versions), .rest = std::nullopt};
  KeyGarbage garbage{.rows = {}, .rest = at};
  for (const Version& version : versions) {
    // The newest change stays for now, even if it is a delete: it hides what is still below.
    if (version.record.changes() && !std::exchange(garbage.rest->is_hidden, true)) {
      garbage.rest->is_deleted = version.record.kind == CommitKind::kDelete;
      continue;
    }
    RemoveVersion(at.row_key, version, garbage.rows);
  }
  if (!next && !garbage.rest->is_deleted) return KeyGarbage{.rows = std::move(garbage.rows), .rest = std::nullopt};
  garbage.rest->from = next ? next->commit : Timestamp();
  garbage.rest->is_hidden &= next.has_value();  // Else the key is looked at once more, for that delete.
  return garbage;
}

/// Looks up the versions that a walk of RegionSnapshot::ScanRecent may have skipped.
class OldVersions {
 public:
  OldVersions(const RegionSnapshot& snapshot, Timestamp floor) : snapshot_(snapshot), floor_(floor) {}

  /// Whether the key has a version at or below the floor. Each call must be for a later key. Suspends.
  Result<bool> Exist(ByteView row_key) {
    if (floor_ == Timestamp()) return false;
    const Bytes first = VersionKey(row_key, floor_);
    const bool is_first = rows_ == nullptr;
    if (is_first) {
      rows_ = snapshot_.Versions(first, snapshot_.region().end);
      rows_->BypassCache();
    }
    const auto is_before = [&] { return rows_->Valid() && rows_->key() < first; };
    for (size_t steps = 0; is_before() && !kStepsBeforeOldVersion.ReachedBy(steps); ++steps) rows_->Next();
    if (is_first || is_before()) rows_->Seek(first);
    ORRERY_RETURN_IF_ERROR(rows_->status());
    return rows_->Valid() && rows_->key().starts_with(row_key);
  }

 private:
  const RegionSnapshot& snapshot_;
  const Timestamp floor_;
  std::unique_ptr<EngineIterator> rows_;  ///< Null before the first lookup.
};

/// The commit of the put that a read at `at` would see without the records in `gone`; zero if it would see none.
Result<Timestamp> SeenPut(const RegionSnapshot& snapshot, ByteView row_key, Timestamp at,
                          const std::set<ByteView>& gone) {
  VersionWalk walk(snapshot, row_key, at);
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Version> version, walk.Next());
    if (!version) return Timestamp();
    if (!version->record.changes() || gone.contains(VersionKey(row_key, version->commit))) continue;
    return version->record.kind == CommitKind::kPut ? version->commit : Timestamp();
  }
}

/// Asserts that no read which is still allowed can tell whether the portion `rows` has been removed.
Status AuditPortion(const RegionSnapshot& snapshot, const std::vector<Bytes>& row_keys, Timestamp removed,
                    const RowChanges& rows) {
  std::set<ByteView> gone;
  for (const RowChange& row : rows) {
    if (row.family == ColumnFamily::kWrite) gone.insert(row.key);
  }
  for (const Bytes& row_key : row_keys) {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp before, SeenPut(snapshot, row_key, removed, {}));
    ORRERY_ASSIGN_OR_RETURN(const Timestamp after, SeenPut(snapshot, row_key, removed, gone));
    ORRERY_ASSERT_THAT(before == after, Printable(row_key));
  }
  return Status::Ok();
}

}  // namespace

Status EnterSafePoint(Leaders& leaders, RegionId region, Timestamp safe, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders.Begin(region, {}, deadline));
  ORRERY_ASSERT(safe <= turn.garbage().safe);
  return turn.RaiseGarbage({.safe = std::max(safe, turn.garbage().removed), .removed = turn.garbage().removed});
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

/// A key with more than one record up to `removed`, or with one that is no put, has garbage.
Result<GarbageSearch> FindGarbage(const RegionSnapshot& snapshot, ByteView from, Timestamp removed,
                                  uint64_t kept_rows_max, Timestamp floor) {
  GarbageSearch search;
  floor = std::min(floor, removed);
  OldVersions old_versions(snapshot, floor);
  const std::unique_ptr<EngineIterator> row = snapshot.ScanRecent(from, "", floor.value());
  row->BypassCache();
  Bytes key;
  size_t old_records = 0;
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    YieldAfterWork();
    ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(row->key()));
    if (parts.row_key != key) {
      if (search.kept_rows >= kept_rows_max || kSearchedRows.ReachedBy(search.kept_rows + search.garbage_rows) ||
          kPortionKeys.ReachedBy(search.row_keys.size())) {
        search.next = parts.row_key;
        break;
      }
      key = parts.row_key;
      old_records = 0;
    }
    if (parts.at > removed) {
      ++search.kept_rows;
      ++search.young_rows;
      search.newest = std::max(search.newest, parts.at);
      continue;
    }
    if (parts.at <= floor) {
      ++search.kept_rows;
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(const CommitRecord record, DecodeCommit(row->value()));
    bool is_kept = ++old_records == 1 && record.kind == CommitKind::kPut;
    if (is_kept) {
      ORRERY_ASSIGN_OR_RETURN(const bool hides_one, old_versions.Exist(key));
      is_kept = !hides_one;  // The put is counted in place of the version that it hides.
    }
    ++(is_kept ? search.kept_rows : search.garbage_rows);
    if (is_kept) continue;
    if (search.row_keys.empty() || search.row_keys.back() != key) search.row_keys.push_back(key);
    if (!kSearchedRows.ReachedBy(old_records)) continue;
    search.next = VersionKey(key, Timestamp());  // Behind its versions, which need not be counted.
    break;
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return search;
}

Status EnterRemoval(Leaders& leaders, RegionId region, Timestamp removed, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders.Begin(region, {}, deadline));
  ORRERY_ASSERT(removed <= turn.garbage().safe);
  if (removed <= turn.garbage().removed) return Status::Ok();
  return turn.RaiseGarbage({.safe = std::max(leaders.safe_point(), removed), .removed = removed});
}

Result<GarbageCursor> RemoveSomeGarbage(Leaders& leaders, RegionId region, const std::vector<Bytes>& row_keys,
                                        const GarbageCursor& from, Deadline deadline) {
  GarbageCursor next;
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders.Begin(region, row_keys, deadline));
  std::vector<RowChange> rows;
  Probes& probes = leaders.runtime().probes;
  const size_t rows_max = probes.Buggify("txn.garbage.small_portion", 0.5) ? 2 : kPortionRows;
  const size_t records_max = probes.Buggify("txn.garbage.few_records", 0.5) ? 2 : kPortionRows;
  for (const Bytes& row_key : row_keys) {
    const GarbageCursor top{.row_key = row_key, .from = Timestamp()};
    const GarbageCursor& at = row_key == from.row_key ? from : top;
    ORRERY_ASSIGN_OR_RETURN(KeyGarbage garbage, GarbageOf(turn.snapshot(), at, turn.garbage().removed, records_max));
    if (garbage.rest) {
      ORRERY_PROBE(probes, "txn.garbage.long_history");
      std::ranges::move(garbage.rows, std::back_inserter(rows));
      next = *std::move(garbage.rest);
      break;
    }
    bool cut = false;
    for (RowChange& row : garbage.rows) {
      // Never between a record and its value.
      cut = rows.size() >= rows_max && row.family == ColumnFamily::kWrite;
      if (cut) break;
      rows.push_back(std::move(row));
    }
    if (!cut) continue;
    next = top;  // The rest of this key comes with the next portion.
    break;
  }
  if (std::min(rows_max, records_max) < kPortionRows) {  // Only where Buggify has cut histories apart.
    ORRERY_RETURN_IF_ERROR(AuditPortion(turn.snapshot(), row_keys, turn.garbage().removed, rows));
  }
  ORRERY_RETURN_IF_ERROR(turn.Apply(rows, deadline));
  if (!rows.empty()) ORRERY_PROBE(leaders.runtime().probes, "txn.garbage.removed");
  return next;
}

}  // namespace orrery::txn
