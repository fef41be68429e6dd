#include "txn/mvcc/scan.h"

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"

namespace orrery::txn {
namespace {

/// So many steps are cheaper than one jump: the iterator has read ahead.
constexpr TunableSize kStepsMax("size.txn.steps_before_seek", 16);

template <class Values>
Result<std::optional<SeenRow>> Seen(Values& values, Bytes row_key, std::optional<Version> version, bool keys_only) {
  if (!version || version->record.kind == CommitKind::kDelete) return std::optional<SeenRow>();
  SeenRow seen{.row_key = std::move(row_key), .commit = version->commit};
  if (!keys_only) {
    ORRERY_ASSIGN_OR_RETURN(seen.value, values.ValueOf(seen.row_key, std::move(version->record)));
  }
  return std::optional<SeenRow>(std::move(seen));
}

Result<std::optional<SeenRow>> SeenThroughLock(const MvccReader& reader, Bytes row_key, const LockRecord& lock,
                                               bool keys_only) {
  if (lock.kind == LockKind::kDelete) return std::optional<SeenRow>();
  SeenRow seen{.row_key = std::move(row_key)};
  if (!keys_only) {
    ORRERY_ASSIGN_OR_RETURN(seen.value, reader.ValueOf(seen.row_key, lock));
  }
  return std::optional<SeenRow>(std::move(seen));
}

}  // namespace

Result<std::optional<SeenRow>> ReadRow(const RegionSnapshot& snapshot, const ReadView& view, ByteView row_key) {
  if (std::optional<std::optional<SeenRow>> row = TryReadRow(snapshot, view.at, row_key)) {
    if (*row) (*row)->row_key = row_key;
    YieldAfterWork(*row ? 1 + WorkOfBytes((*row)->value.size()) : 1);
    return *std::move(row);
  }
  const MvccReader reader(snapshot);
  if (view.minds_locks) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<LockRecord> lock, reader.Lock(row_key));
    const LockSays says = lock ? Judge(*lock, row_key, view) : LockSays::kPass;
    if (says == LockSays::kCommitted) return SeenThroughLock(reader, Bytes(row_key), *lock, false);
    if (says == LockSays::kBlocks) {
      return std::optional<SeenRow>(SeenRow{.row_key = Bytes(row_key), .lock = std::move(lock)});
    }
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Version> version, reader.ChangeAt(row_key, view.at));
  return Seen(reader, Bytes(row_key), version, false);
}

std::optional<std::optional<SeenRow>> TryReadRow(const RegionSnapshot& snapshot, Timestamp at, ByteView row_key) {
  const CachedKey* const cached = snapshot.TryGetNewestUnlocked(row_key);
  if (cached == nullptr) return std::nullopt;
  if (!cached->newest) return std::optional<SeenRow>();
  SeenRow seen{.commit = Timestamp(cached->newest->at)};
  Result<CommitRecord> record = DecodeCommit(cached->newest->value);
  if (seen.commit > at || !record.ok() || !record->changes()) return std::nullopt;
  if (record->kind == CommitKind::kDelete) return std::optional<SeenRow>();
  if (!record->value && !cached->long_value.empty()) record->value = cached->long_value;
  if (!record->value) {
    auto long_value = snapshot.TryGet(ColumnFamily::kData, VersionKey(row_key, record->start));
    if (!long_value || !long_value->ok() || !long_value->value()) return std::nullopt;
    record->value = std::move(long_value->value());
    snapshot.CacheLongValue(row_key, seen.commit.value(), *record->value);
  }
  seen.value = *std::move(record->value);
  return std::optional<SeenRow>(std::move(seen));
}

MvccScan::MvccScan(const RegionSnapshot& snapshot, ReadView view, Options options)
    : snapshot_(snapshot), reader_(snapshot), view_(std::move(view)), options_(std::move(options)) {
  versions_ = snapshot_.Scan(ColumnFamily::kWrite, options_.begin, options_.end, view_.at.value());
  if (options_.rows_expected > 0) versions_->Expect(std::max(options_.rows_expected, options_.rows_expected + 1));
  if (view_.minds_locks) locks_ = snapshot_.Scan(ColumnFamily::kLock, options_.begin, options_.end);
}

Status MvccScan::Begin() {
  if (std::exchange(begun_, true)) return Status::Ok();
  for (EngineIterator* rows : {locks_.get(), versions_.get()}) {
    if (rows == nullptr) continue;
    options_.reverse ? rows->SeekToLast() : rows->SeekToFirst();
    ORRERY_RETURN_IF_ERROR(rows->status());
  }
  return Status::Ok();
}

/// Of the next key that has a version or a lock.
Result<std::optional<Bytes>> MvccScan::NextRowKey() const {
  ORRERY_RETURN_IF_ERROR(versions_->status());
  std::optional<Bytes> next;
  if (versions_->Valid()) {
    ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(versions_->key()));
    next = parts.row_key;
  }
  if (locks_ == nullptr) return next;
  ORRERY_RETURN_IF_ERROR(locks_->status());
  if (!locks_->Valid()) return next;
  const ByteView locked = locks_->key();
  if (!next || (options_.reverse ? locked > *next : locked < *next)) next = locked;
  return next;
}

/// Most rows of a table: no lock is ahead, and the newest version is a short value that the view shows. For any other,
/// and at any error, it returns nothing and stays where it is.
std::optional<SeenRow> MvccScan::TakePlainRow() {
  std::optional<SeenRow> row;
  if (options_.reverse || options_.keys_only || !versions_->Valid()) return row;
  if (locks_ != nullptr && (locks_->Valid() || !locks_->status().ok())) return row;
  const Result<VersionKeyParts> parts = ParseVersionKey(versions_->key());
  if (!parts.ok() || parts->at > view_.at) return row;
  Result<CommitRecord> record = DecodeCommit(versions_->value());
  if (!record.ok() || record->kind != CommitKind::kPut || !record->value) return row;
  row.emplace();
  row->row_key = parts->row_key;
  row->value = *std::move(record->value);
  row->commit = parts->at;
  versions_->Next();
  LeaveRow(row->row_key);
  return row;
}

Result<std::optional<SeenRow>> MvccScan::Next() {
  ORRERY_RETURN_IF_ERROR(Begin());
  if (std::optional<SeenRow> plain = TakePlainRow()) return plain;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> row_key, NextRowKey());
    if (!row_key) {
      EndDeadRun(std::nullopt);
      return std::optional<SeenRow>();
    }
    ORRERY_ASSIGN_OR_RETURN(std::optional<SeenRow> seen, Look(*std::move(row_key)));
    if (seen) return seen;
  }
}

/// Moves on to the next key.
Result<std::optional<SeenRow>> MvccScan::Look(Bytes row_key) {
  std::optional<LockRecord> lock;
  if (locks_ != nullptr && locks_->Valid() && locks_->key() == row_key) {
    ORRERY_ASSIGN_OR_RETURN(lock, DecodeLock(locks_->value()));
    options_.reverse ? locks_->Prev() : locks_->Next();
  }
  const LockSays says = lock ? Judge(*lock, row_key, view_) : LockSays::kPass;
  if (says == LockSays::kPass) {
    const uint64_t steps_before = steps_;
    ORRERY_ASSIGN_OR_RETURN(std::optional<Version> version, TakeVersion(row_key));
    if (!may_have_newer_ && (!version || version->record.kind == CommitKind::kDelete)) {
      ExtendDeadRun(row_key, newest_record_, steps_before);
    } else {
      EndDeadRun(row_key);
    }
    return Seen(values_, std::move(row_key), std::move(version), options_.keys_only);
  }
  EndDeadRun(row_key);
  LeaveRow(row_key);
  if (says == LockSays::kCommitted) return SeenThroughLock(reader_, row_key, *lock, options_.keys_only);
  return std::optional<SeenRow>(SeenRow{.row_key = row_key, .lock = std::move(lock)});
}

void MvccScan::ExtendDeadRun(const Bytes& row_key, Timestamp dead_at, uint64_t steps_before) {
  if (!dead_run_) dead_run_ = {.first_key = row_key, .dead_at = dead_at, .steps_before = steps_before};
  dead_run_->dead_at = std::max(dead_run_->dead_at, dead_at);
}

/// Tells the engine of the keys before `next_key`, or up to the end of the scan.
void MvccScan::EndDeadRun(std::optional<ByteView> next_key) {
  if (!dead_run_) return;
  const DeadRun run = *std::exchange(dead_run_, std::nullopt);
  const uint64_t steps = steps_ - run.steps_before;
  if (!options_.reverse) return versions_->NoteDead(run.first_key, next_key.value_or(""), run.dead_at.value(), steps);
  versions_->NoteDead(next_key ? VersionKey(*next_key, Timestamp()) : Bytes(), VersionKey(run.first_key, Timestamp()),
                      run.dead_at.value(), steps);
}

void MvccScan::Step() {
  ++steps_;
  options_.reverse ? versions_->Prev() : versions_->Next();
}

bool MvccScan::AtVersionOf(const Bytes& row_key) const {
  if (!versions_->Valid()) return false;
  const Result<VersionKeyParts> parts = ParseVersionKey(versions_->key());
  return parts.ok() && parts->row_key == row_key;
}

/// The key's newest put or delete that the view shows; moves on behind the key's versions.
Result<std::optional<Version>> MvccScan::TakeVersion(const Bytes& row_key) {
  may_have_newer_ = false;
  newest_record_ = Timestamp();
  Result<std::optional<Version>> found = options_.reverse ? FindBackward(row_key) : FindForward(row_key);
  ORRERY_RETURN_IF_ERROR(found.status());
  ORRERY_RETURN_IF_ERROR(versions_->status());
  LeaveRow(row_key);
  return found;
}

/// From the newest version on.
Result<std::optional<Version>> MvccScan::FindForward(const Bytes& row_key) {
  for (size_t steps = 0; AtVersionOf(row_key); Step()) {
    ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(versions_->key()));
    newest_record_ = std::max(newest_record_, parts.at);
    may_have_newer_ |= parts.at > view_.at;
    if (kStepsMax.ReachedBy(steps++)) return reader_.ChangeAt(row_key, std::min(view_.at, parts.at));
    if (parts.at > view_.at) continue;
    const Timestamp commit = parts.at;
    ORRERY_ASSIGN_OR_RETURN(CommitRecord record, DecodeCommit(versions_->value()));
    if (record.changes()) return std::optional<Version>(Version{.commit = commit, .record = std::move(record)});
  }
  return std::optional<Version>();
}

/// From the oldest version on.
Result<std::optional<Version>> MvccScan::FindBackward(const Bytes& row_key) {
  std::optional<Version> found;
  for (size_t steps = 0; AtVersionOf(row_key); Step()) {
    ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(versions_->key()));
    const bool seeks = kStepsMax.ReachedBy(steps++);
    may_have_newer_ = parts.at > view_.at || seeks;
    if (parts.at > view_.at) break;
    if (seeks) return reader_.ChangeAt(row_key, view_.at);
    const Timestamp commit = parts.at;
    ORRERY_ASSIGN_OR_RETURN(CommitRecord record, DecodeCommit(versions_->value()));
    newest_record_ = commit;
    if (record.changes()) found = Version{.commit = commit, .record = std::move(record)};
  }
  return found;
}

void MvccScan::LeaveRow(const Bytes& row_key) {
  for (size_t steps = 0; AtVersionOf(row_key); ++steps) {
    if (kStepsMax.ReachedBy(steps)) {
      // No version is at timestamp zero, and a row key alone has no version: both fall between two keys.
      options_.reverse ? versions_->SeekForPrev(row_key) : versions_->Seek(VersionKey(row_key, Timestamp()));
      return;
    }
    Step();
  }
}

}  // namespace orrery::txn
