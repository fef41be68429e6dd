#include "server/store/txn/inspection.h"

#include <limits>

#include "txn/mvcc/scan.h"

namespace orrery {
namespace {

using txn::CommitKind;

constexpr uint32_t kLocksMax = 10'000;

kvrpcpb::Op OpOf(CommitKind kind) {
  switch (kind) {
    case CommitKind::kPut: return kvrpcpb::Op::Put;
    case CommitKind::kDelete: return kvrpcpb::Op::Del;
    case CommitKind::kLock: return kvrpcpb::Op::Lock;
    case CommitKind::kRollback: return kvrpcpb::Op::Rollback;
  }
  ORRERY_UNREACHABLE("unknown kind of commit record");
}

void Tell(const txn::Version& version, kvrpcpb::MvccWrite& write) {
  write.set_type(OpOf(version.record.kind));
  write.set_start_ts(version.record.start.value());
  write.set_commit_ts(version.commit.value());
  write.set_has_overlapped_rollback(version.record.overlapped_rollback);
  if (version.record.value) write.set_short_value(*version.record.value);
  if (!version.record.last_change) return;
  write.set_last_change_ts(version.record.last_change->commit.value());
  write.set_versions_to_last_change(version.record.last_change->versions);
}

void Tell(const txn::LockRecord& lock, const Bytes& row_key, const TxnKeys& keys, kvrpcpb::MvccLock& told) {
  const kvrpcpb::LockInfo info = ToProto(lock, row_key, keys);
  told.set_type(info.lock_type());
  told.set_start_ts(info.lock_version());
  told.set_primary(info.primary_lock());
  told.set_ttl(info.lock_ttl());
  told.set_for_update_ts(info.lock_for_update_ts());
  told.set_txn_size(info.txn_size());
  told.set_use_async_commit(info.use_async_commit());
  *told.mutable_secondaries() = info.secondaries();
  if (lock.value) told.set_short_value(*lock.value);
}

/// Everything that is stored about a key. Suspends.
Status TellAll(const RegionSnapshot& snapshot, const Bytes& row_key, const TxnKeys& keys, kvrpcpb::MvccInfo& info) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<txn::LockRecord> lock, txn::MvccReader(snapshot).Lock(row_key));
  if (lock) Tell(*lock, row_key, keys, *info.mutable_lock());
  txn::VersionWalk versions(snapshot, row_key, txn::kNewest);
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<txn::Version> version, versions.Next());
    if (!version) break;
    Tell(*version, *info.add_writes());
  }
  const std::unique_ptr<EngineIterator> value =
      snapshot.Scan(ColumnFamily::kData, txn::VersionKey(row_key, txn::kNewest), txn::VersionKey(row_key, Timestamp()));
  for (value->SeekToFirst(); value->Valid(); value->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts parts, txn::ParseVersionKey(value->key()));
    kvrpcpb::MvccValue& told = *info.add_values();
    told.set_start_ts(parts.at.value());
    told.set_value(Bytes(value->value()));
  }
  return value->status();
}

/// The first key that the transaction has written to, as far as the region remembers. Reads all of it. Suspends.
Result<std::optional<Bytes>> FindKeyOf(const RegionSnapshot& snapshot, TxnCall& call, Timestamp start) {
  const std::unique_ptr<EngineIterator> lock = snapshot.Scan(ColumnFamily::kLock, "", "");
  for (lock->SeekToFirst(); lock->Valid(); lock->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord record, txn::DecodeLock(lock->value()));
    if (record.start == start && call.keys.Holds(lock->key())) return std::optional<Bytes>(lock->key());
  }
  ORRERY_RETURN_IF_ERROR(lock->status());
  const std::unique_ptr<EngineIterator> commit = snapshot.Scan(ColumnFamily::kWrite, "", "");
  for (commit->SeekToFirst(); commit->Valid(); commit->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const txn::CommitRecord record, txn::DecodeCommit(commit->value()));
    call.read.Count(snapshot.region(), commit->key().size() + commit->value().size());
    if (record.start != start || !call.keys.Holds(commit->key())) continue;
    ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts parts, txn::ParseVersionKey(commit->key()));
    return std::optional<Bytes>(parts.row_key);
  }
  ORRERY_RETURN_IF_ERROR(commit->status());
  return std::optional<Bytes>();
}

}  // namespace

/// Locks of transactions that began at or before `max_version`.
Status TxnInspection::ScanLock(TxnCall& call, const kvrpcpb::ScanLockRequest& request,
                               kvrpcpb::ScanLockResponse& response) {
  if (!request.end_key().empty() && request.end_key() < request.start_key()) {
    return Status(StatusCode::kInvalidArgument, "the range ends before it begins");
  }
  const KeySpan range{.begin = call.keys.Row(request.start_key()), .end = call.keys.End(request.end_key())};
  call.row_key = range.begin;
  ORRERY_RETURN_IF_ERROR(given_.Check(Timestamp(request.max_version()), "the maximum start timestamp", call.deadline));
  if (range.begin == range.end) return Status::Ok();
  const Timestamp newest(request.max_version());
  // Locks have no old versions, so the safe point is not in the way: a client's own may be hours behind it.
  ORRERY_RETURN_IF_ERROR(reads_.AwaitCommits(call, newest, {range}));
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, reads_.Read(call, Timestamp(), range));
  const uint32_t limit = request.limit() == 0 ? std::numeric_limits<uint32_t>::max() : request.limit();
  const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kLock, range.begin, range.end);
  for (row->SeekToFirst(); row->Valid() && static_cast<uint32_t>(response.locks_size()) < limit; row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(row->value()));
    call.read.Count(snapshot.region(), row->key().size() + row->value().size());
    if (lock.start > newest) continue;
    if (static_cast<uint32_t>(response.locks_size()) == kLocksMax) {
      return Status(StatusCode::kTooLarge,
                    "there are more than " + std::to_string(kLocksMax) + " locks: ask for fewer at a time");
    }
    *response.add_locks() = ToProto(lock, row->key(), call.keys);
  }
  return row->status();
}

Status TxnInspection::VersionsOfKey(TxnCall& call, const kvrpcpb::MvccGetByKeyRequest& request,
                                    kvrpcpb::MvccGetByKeyResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(request.key()));
  call.row_key = call.keys.Row(request.key());
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot,
                          reads_.Read(call, Timestamp(), std::vector<Bytes>{call.row_key}));
  return TellAll(snapshot, call.row_key, call.keys, *response.mutable_info());
}

Status TxnInspection::VersionsOfStart(TxnCall& call, const kvrpcpb::MvccGetByStartTsRequest& request,
                                      kvrpcpb::MvccGetByStartTsResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, reads_.TakeSnapshot(call, txn::kNewest));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row_key, FindKeyOf(snapshot, call, Timestamp(request.start_ts())));
  if (!row_key) return Status::Ok();
  response.set_key(call.keys.ClientKey(*row_key));
  return TellAll(snapshot, *row_key, call.keys, *response.mutable_info());
}

/// Any replica answers reads up to now, because it asks its leader.
void TxnInspection::TellSafeTimestamp(const CallContext&, const kvrpcpb::StoreSafeTSRequest&,
                                      Reply<kvrpcpb::StoreSafeTSResponse> reply) {
  kvrpcpb::StoreSafeTSResponse response;
  response.set_safe_ts(MakeTimestamp(time_.ms(), 0).value());
  reply(response);
}

Status TxnInspection::LockWaitInfo(TxnCall& call, const kvrpcpb::GetLockWaitInfoRequest&,
                                   kvrpcpb::GetLockWaitInfoResponse& response) {
  for (const txn::Refusal::Wait& wait : leaders_.lock_waits().All()) {
    if (!call.keys.Holds(wait.row_key)) continue;
    deadlock::WaitForEntry& entry = *response.add_entries();
    entry.set_txn(wait.waiter.value());
    entry.set_wait_for_txn(wait.holder.value());
    entry.set_key(call.keys.ClientKey(wait.row_key));
    entry.set_resource_group_tag(wait.tag);
  }
  return Status::Ok();
}

}  // namespace orrery
