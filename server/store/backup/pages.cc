#include "server/store/backup/pages.h"

#include <algorithm>

#include "api/backup_rows.h"
#include "raft/kv/raw_value.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "txn/mvcc/reader.h"

namespace orrery {
namespace {

/// Rows that one step may pass, visible or not.
constexpr TunableSize kPageStepsMax("size.server.backup.page_steps", 16384);
constexpr TunableSize kPageLocksMax("size.server.backup.page_locks", 256);
constexpr TunableSize kErasedRowsMax("size.server.backup.erased_rows", 2048);
/// So many steps of an iterator are cheaper than one seek.
constexpr TunableSize kStepsBeforeSeek("size.server.backup.steps_before_seek", 8);

/// The first lock that blocks the reader, and some behind it. If there are too many locks to look at, lowers `end`.
Result<std::vector<LockedRow>> BlockingLocks(const RegionSnapshot& snapshot, ByteView begin, const txn::ReadView& view,
                                             Bytes& end) {
  std::vector<LockedRow> locks;
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kLock, begin, end);
  size_t steps = 0;
  for (row->SeekToFirst(); row->Valid() && !kPageLocksMax.ReachedBy(locks.size()); row->Next()) {
    if (kPageStepsMax.ReachedBy(steps++)) {
      end = row->key();
      break;
    }
    ORRERY_ASSIGN_OR_RETURN(txn::LockRecord lock, txn::DecodeLock(row->value()));
    const txn::LockSays says = txn::Judge(lock, row->key(), view);
    ORRERY_ASSERT(says != txn::LockSays::kCommitted);
    if (says == txn::LockSays::kBlocks) locks.push_back({.row_key = Bytes(row->key()), .lock = std::move(lock)});
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return locks;
}

/// Reads long values in key order with one iterator: a point read for each would wait for the disk each time.
class LongValues {
 public:
  LongValues(const RegionSnapshot& snapshot, const KeySpan& range)
      : rows_(snapshot.Scan(ColumnFamily::kData, range.begin, range.end)) {}

  /// Valid until the next call, which must be for a later key.
  Result<ByteView> Of(ByteView row_key, Timestamp start) {
    const Bytes key = txn::VersionKey(row_key, start);
    for (size_t steps = 0; !kStepsBeforeSeek.ReachedBy(steps) && rows_->Valid() && rows_->key() < key; ++steps)
      rows_->Next();
    ORRERY_RETURN_IF_ERROR(rows_->status());
    if (!rows_->Valid() || rows_->key() < key) rows_->Seek(row_key);
    while (rows_->Valid() && rows_->key() < key) rows_->Next();
    ORRERY_RETURN_IF_ERROR(rows_->status());
    if (rows_->Valid() && rows_->key() == key) return rows_->value();
    return Status(StatusCode::kCorruption, "the value of a version of " + Printable(row_key) + " is missing");
  }

 private:
  std::unique_ptr<EngineIterator> rows_;
};

/// Walks the keys that have commit records. Those up to `since` are unreliable, as in RegionSnapshot::ScanRecent.
class KeyVersions {
 public:
  KeyVersions(const RegionSnapshot& snapshot, const KeySpan& range, Timestamp since = {})
      : rows_(snapshot.ScanRecent(range.begin, range.end, since.value())) {
    rows_->SeekToFirst();
  }

  /// Moves to the next key. False at the end.
  Result<bool> NextKey() {
    for (size_t steps = 0; AtKey(); ++steps, ++steps_) {
      kStepsBeforeSeek.ReachedBy(steps) ? rows_->Seek(txn::VersionKey(key_, Timestamp())) : rows_->Next();
    }
    ORRERY_RETURN_IF_ERROR(rows_->status());
    if (!rows_->Valid()) return false;
    ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts parts, txn::ParseVersionKey(rows_->key()));
    key_ = parts.row_key;
    newest_ = parts.at;
    return true;
  }

  /// The key's newest put or delete at or below `at`. Once for each key.
  Result<std::optional<txn::Version>> ChangeAt(Timestamp at) {
    for (; AtKey(); rows_->Next(), ++steps_) {
      ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts parts, txn::ParseVersionKey(rows_->key()));
      if (parts.at > at) continue;
      ORRERY_ASSIGN_OR_RETURN(txn::CommitRecord record, txn::DecodeCommit(rows_->value()));
      if (record.changes()) return std::optional(txn::Version{.commit = parts.at, .record = std::move(record)});
    }
    ORRERY_RETURN_IF_ERROR(rows_->status());
    return std::optional<txn::Version>();
  }

  const Bytes& key() const { return key_; }
  Timestamp newest() const { return newest_; }
  bool exhausted() const { return kPageStepsMax.ReachedBy(steps_); }

 private:
  bool AtKey() const { return !key_.empty() && rows_->Valid() && rows_->key().starts_with(key_); }

  std::unique_ptr<EngineIterator> rows_;
  Bytes key_;
  Timestamp newest_;
  size_t steps_ = 0;
};

}  // namespace

Result<ExportPage> ExportRawRows(const RegionSnapshot& snapshot, const KeySpan& range, uint64_t now_ms,
                                 size_t bytes_max) {
  ExportPage page{.rows = {}, .next = range.end, .locks = {}};
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kData, range.begin, range.end);
  size_t steps = 0;
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    if (page.rows.size() >= bytes_max || kPageStepsMax.ReachedBy(steps++)) {
      page.next = row->key();
      break;
    }
    ORRERY_ASSIGN_OR_RETURN(const RawValue value, DecodeRawValue(row->value()));
    if (value.ExpiredAt(now_ms)) continue;
    AppendBackupRow({.key = row->key(), .value = value.value, .expires_ms = value.expires_s * 1000}, page.rows);
    YieldAfterWork(WorkOfBytes(value.value.size()));
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return page;
}

Result<ExportPage> ExportVersions(const RegionSnapshot& snapshot, const KeySpan& range, const txn::ReadView& view,
                                  size_t bytes_max, Timestamp since) {
  ExportPage page{.rows = {}, .next = range.end, .locks = {}};
  ORRERY_ASSIGN_OR_RETURN(page.locks, BlockingLocks(snapshot, range.begin, view, page.next));
  if (!page.locks.empty()) page.next = page.locks.front().row_key;
  const KeySpan unlocked{.begin = range.begin, .end = page.next};
  if (unlocked.begin == unlocked.end) return page;
  KeyVersions versions(snapshot, unlocked, since);
  LongValues long_values(snapshot, unlocked);
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const bool has_key, versions.NextKey());
    if (!has_key) return page;
    if (page.rows.size() >= bytes_max || versions.exhausted()) {
      page.next = versions.key();
      page.locks.clear();
      return page;
    }
    ORRERY_ASSIGN_OR_RETURN(const std::optional<txn::Version> version, versions.ChangeAt(view.at));
    if (!version || version->commit <= since) continue;
    ORRERY_ASSERT(version->commit <= view.at);
    if (version->record.kind != txn::CommitKind::kPut) {
      if (since != Timestamp()) AppendBackupRow({.key = versions.key(), .value = std::nullopt}, page.rows);
      continue;
    }
    ByteView value;
    Bytes looked_up;
    if (version->record.value) {
      value = *version->record.value;
    } else if (since != Timestamp()) {
      ORRERY_ASSIGN_OR_RETURN(looked_up, txn::MvccReader(snapshot).ValueOf(versions.key(), version->record));
      value = looked_up;
    } else {
      ORRERY_ASSIGN_OR_RETURN(value, long_values.Of(versions.key(), version->record.start));
    }
    AppendBackupRow({.key = versions.key(), .value = value}, page.rows);
    YieldAfterWork(WorkOfBytes(value.size()));
  }
}

Result<Occupancy> FindRawRow(const RegionSnapshot& snapshot, const KeySpan& range, uint64_t now_ms) {
  ORRERY_ASSIGN_OR_RETURN(const ExportPage page, ExportRawRows(snapshot, range, now_ms, 1));
  const std::optional<BackupRow> first = BackupRowReader(page.rows).Next();
  return Occupancy{.next = page.next, .occupied = first ? Bytes(first->key) : Bytes(), .newest_record = {}};
}

Result<Occupancy> FindVersionOrLock(const RegionSnapshot& snapshot, const KeySpan& range) {
  Occupancy found{.next = range.end, .occupied = {}, .newest_record = {}};
  const std::unique_ptr<EngineIterator> lock = snapshot.Scan(ColumnFamily::kLock, range.begin, range.end);
  lock->SeekToFirst();
  ORRERY_RETURN_IF_ERROR(lock->status());
  if (lock->Valid()) {
    found.occupied = lock->key();
    return found;
  }
  KeyVersions versions(snapshot, range);
  while (found.occupied.empty()) {
    ORRERY_ASSIGN_OR_RETURN(const bool has_key, versions.NextKey());
    if (!has_key) break;
    if (versions.exhausted()) {
      found.next = versions.key();
      break;
    }
    found.newest_record = std::max(found.newest_record, versions.newest());
    ORRERY_ASSIGN_OR_RETURN(const std::optional<txn::Version> version, versions.ChangeAt(txn::kNewest));
    if (version && version->record.kind == txn::CommitKind::kPut) found.occupied = versions.key();
    YieldAfterWork();
  }
  return found;
}

Result<Erasure> EraseRawRows(const RegionSnapshot& snapshot, const KeySpan& range) {
  Erasure erasure{.rows = {}, .next = range.end};
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kData, range.begin, range.end);
  for (row->SeekToFirst(); row->Valid() && !kErasedRowsMax.ReachedBy(2 * erasure.rows.size()); row->Next()) {
    erasure.rows.push_back({.family = ColumnFamily::kData, .key = Bytes(row->key()), .value = std::nullopt});
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  if (row->Valid()) erasure.next = row->key();
  return erasure;
}

Result<Erasure> EraseVersionsOf(const RegionSnapshot& snapshot, const KeySpan& range, const Fence& fence) {
  Erasure erasure{.rows = {}, .next = range.end};
  KeyVersions versions(snapshot, range);
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const bool has_key, versions.NextKey());
    if (!has_key) return erasure;
    if (versions.exhausted() || kErasedRowsMax.ReachedBy(erasure.rows.size())) {
      erasure.next = versions.key();
      return erasure;
    }
    ORRERY_ASSIGN_OR_RETURN(const std::optional<txn::Version> version, versions.ChangeAt(fence.commit));
    if (!version || version->commit != fence.commit) continue;
    erasure.rows.push_back(
        {.family = ColumnFamily::kWrite, .key = txn::VersionKey(versions.key(), fence.commit), .value = std::nullopt});
    if (version->record.value) continue;
    erasure.rows.push_back(
        {.family = ColumnFamily::kData, .key = txn::VersionKey(versions.key(), fence.start), .value = std::nullopt});
  }
}

}  // namespace orrery
