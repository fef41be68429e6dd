#include "txn/mvcc/reader.h"

#include "runtime/base/assert.h"

namespace orrery::txn {
namespace {

constexpr uint32_t kOlderVersionsExpected = 4;

}  // namespace

Result<std::optional<LockRecord>> MvccReader::Lock(ByteView row_key) const {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> stored, snapshot_.Get(ColumnFamily::kLock, row_key));
  if (!stored) return std::optional<LockRecord>();
  ORRERY_ASSIGN_OR_RETURN(LockRecord lock, DecodeLock(*stored));
  return std::optional<LockRecord>(std::move(lock));
}

Result<std::optional<Version>> MvccReader::CommitAt(ByteView row_key, Timestamp at) const {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> stored,
                          snapshot_.Get(ColumnFamily::kWrite, VersionKey(row_key, at)));
  if (!stored) return std::optional<Version>();
  ORRERY_ASSIGN_OR_RETURN(CommitRecord record, DecodeCommit(*stored));
  return std::optional<Version>(Version{.commit = at, .record = std::move(record)});
}

Result<std::optional<Version>> MvccReader::ChangeAt(ByteView row_key, Timestamp at) const {
  VersionWalk walk(snapshot_, row_key, at);
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<Version> version, walk.Next());
    if (!version || version->record.changes()) return version;
    const std::optional<LastChange>& last = version->record.last_change;
    if (!last || last->commit >= version->commit) continue;  // A lock may be committed below the change that it saw.
    if (last->commit == Timestamp()) return std::optional<Version>();
    return ChangeAt(row_key, last->commit);
  }
}

Result<Bytes> MvccReader::ValueOf(ByteView row_key, CommitRecord put) const {
  ORRERY_ASSERT(put.kind == CommitKind::kPut);
  return put.value ? *std::move(put.value) : LongValue(row_key, put.start);
}

Result<Bytes> MvccReader::ValueOf(ByteView row_key, const LockRecord& put) const {
  ORRERY_ASSERT(put.kind == LockKind::kPut);
  return put.value ? *put.value : LongValue(row_key, put.start);
}

Result<Bytes> MvccReader::LongValue(ByteView row_key, Timestamp start) const {
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> value, snapshot_.Get(ColumnFamily::kData, VersionKey(row_key, start)));
  if (value) return *std::move(value);
  return Status(StatusCode::kCorruption,
                "the value that transaction " + ToString(start) + " wrote to " + Printable(row_key) + " is missing");
}

Result<std::optional<Version>> VersionWalk::Next() {
  if (!std::exchange(begun_, true)) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<EngineVersion> newest, snapshot_.GetNewest(row_key_));
    if (!newest) from_ = Timestamp();
    if (newest && newest->at != 0 && Timestamp(newest->at) <= from_) {
      from_ = Timestamp(newest->at - 1);
      ORRERY_ASSIGN_OR_RETURN(CommitRecord record, DecodeCommit(newest->value));
      return std::optional<Version>(Version{.commit = Timestamp(newest->at), .record = std::move(record)});
    }
  }
  if (from_ == Timestamp()) return std::optional<Version>();
  if (row_ == nullptr) {
    row_ = snapshot_.Versions(VersionKey(row_key_, from_), VersionKey(row_key_, Timestamp()));
    row_->Expect(kOlderVersionsExpected);
    row_->SeekToFirst();
  } else if (row_->Valid()) {
    row_->Next();
  }
  ORRERY_RETURN_IF_ERROR(row_->status());
  if (!row_->Valid()) return std::optional<Version>();
  ORRERY_ASSIGN_OR_RETURN(const VersionKeyParts parts, ParseVersionKey(row_->key()));
  ORRERY_ASSIGN_OR_RETURN(CommitRecord record, DecodeCommit(row_->value()));
  return std::optional<Version>(Version{.commit = parts.at, .record = std::move(record)});
}

}  // namespace orrery::txn
