// Locks on keys that the caller may not write. It has to get past them, but could commit half a transaction, or roll
// back a committed one, if its word for the outcome counted. So the store finds out the outcome itself.

#include "runtime/base/probe.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"
#include "server/store/access/access_control.h"
#include "server/store/txn/txn_service.h"

namespace orrery {

std::shared_ptr<const Rights> TxnService::LimitsOf(const CallContext& call) const {
  return access_ == nullptr ? nullptr : access_->LimitsOf(call.caller);
}

bool TxnCall::MayWrite(ByteView row) const {
  if (limits == nullptr) return true;
  const Result<RowKeyParts> parts = ParseRowKey(row);
  return parts.ok() &&
         limits->AllowsKey({.kind = DataKind::kTransactional, .id = parts->keyspace.id}, parts->user_key, kMayWrite);
}

Result<std::optional<txn::Refusal>> TxnService::ResolveRows(const TxnCall& call, const txn::Fates& fates,
                                                            const std::vector<Bytes>& rows) {
  if (call.limits == nullptr) return commands_.Resolve(call.region(), fates, rows, call.deadline);
  std::vector<Bytes> writable;
  for (const Bytes& row : rows) {
    YieldAfterWork(2);
    if (call.MayWrite(row)) {
      writable.push_back(row);
    } else {
      ORRERY_RETURN_IF_ERROR(SettleForeignLock(call, fates, row));
    }
  }
  if (writable.empty()) return std::optional<txn::Refusal>();
  return commands_.Resolve(call.region(), fates, writable, call.deadline);
}

Status TxnService::SettleForeignLock(const TxnCall& call, const txn::Fates& transactions, const Bytes& row) {
  ORRERY_ASSIGN_OR_RETURN(const RowKeyParts parts, ParseRowKey(row));
  if (!call.limits->AllowsSome(DataKind::kTransactional, parts.keyspace.id, kMayRead | kMayWrite)) return Status::Ok();
  kvrpcpb::LockInfo lock;
  {
    ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, reads_.TakeSnapshot(call, txn::kNewest));
    if (!snapshot.region().Contains(row)) {
      return Status(StatusCode::kEpochNotMatch, ToString(snapshot.region()) + " does not hold all of the keys");
    }
    const std::unique_ptr<EngineIterator> found = snapshot.Scan(ColumnFamily::kLock, row, row + '\0');
    found->SeekToFirst();
    if (!found->Valid()) return found->status();
    ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord record, txn::DecodeLock(found->value()));
    if (!transactions.contains(record.start)) return Status::Ok();
    lock = ToProto(record, row, TxnKeys(parts.keyspace));
  }
  ORRERY_PROBE(runtime_.probes, "server.txn.foreign_lock_settled");
  const Status settled = settle_lock_ ? settle_lock_(lock, parts.keyspace, call.deadline) : Status::Ok();
  // The error is another region's, and would misroute the caller.
  return settled.ok() ? settled : Status(StatusCode::kBusy, "the lock's outcome is not known: " + settled.ToString());
}

Result<txn::Decided<txn::TransactionStatus>> TxnService::CheckStatusAs(const TxnCall& call, txn::StatusTerms terms) {
  // Judged by its primary alone, an async commit that was acknowledged would be rolled back.
  if (terms.ignore_async_commit && !call.MayWrite(call.row_key)) {
    ORRERY_RETURN_IF_ERROR(SettleForeignLock(call, {{terms.start, Timestamp()}}, call.row_key));
    terms.ignore_async_commit = false;
  }
  return commands_.CheckStatus(call.region(), terms, call.row_key, call.deadline);
}

Status TxnService::CleanUpForeignLock(const TxnCall& call, Timestamp start, kvrpcpb::CleanupResponse& response) {
  // Without a current time no TTL has passed: only SettleForeignLock ends a transaction that holds the lock.
  ORRERY_ASSIGN_OR_RETURN(
      const txn::Decided<txn::TransactionStatus> decided,
      CheckStatusAs(
          call, {.start = start, .caller = {}, .now = {}, .roll_back_if_missing = true, .ignore_async_commit = true}));
  if (const txn::Refusal* refusal = std::get_if<txn::Refusal>(&decided)) {
    *response.mutable_error() = ToProto(*refusal, call.keys);
    return Status::Ok();
  }
  const auto& status = std::get<txn::TransactionStatus>(decided);
  if (status.lock) *response.mutable_error()->mutable_locked() = ToProto(*status.lock, call.row_key, call.keys);
  response.set_commit_version(status.commit.value());
  return Status::Ok();
}

}  // namespace orrery
