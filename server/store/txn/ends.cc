#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/store/region_error.h"
#include "server/store/txn/txn_service.h"

// How transactions end, by their own clients or by others.

namespace orrery {
namespace {

using txn::Refusal;
using txn::TransactionStatus;

constexpr TunableSize kResolvedKeysMax("size.server.txn.resolved_keys", 256);

kvrpcpb::Action ActionOf(TransactionStatus::Action action) {
  switch (action) {
    case TransactionStatus::Action::kNone: return kvrpcpb::Action::NoAction;
    case TransactionStatus::Action::kExpired: return kvrpcpb::Action::TTLExpireRollback;
    case TransactionStatus::Action::kMissing: return kvrpcpb::Action::LockNotExistRollback;
    case TransactionStatus::Action::kPushed: return kvrpcpb::Action::MinCommitTSPushed;
    case TransactionStatus::Action::kExpiredPessimistic: return kvrpcpb::Action::TTLExpirePessimisticRollback;
    case TransactionStatus::Action::kNothing: return kvrpcpb::Action::LockNotExistDoNothing;
  }
  ORRERY_UNREACHABLE("unknown action");
}

}  // namespace

Status TxnService::Commit(TxnCall& call, const kvrpcpb::CommitRequest& request, kvrpcpb::CommitResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  ORRERY_RETURN_IF_ERROR(CheckCommit(call, request.start_version(), request.commit_version()));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> rows, call.Rows(request.keys()));
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  const txn::CommitTerms terms{.start = Timestamp(request.start_version()),
                               .commit = Timestamp(request.commit_version())};
  ORRERY_ASSIGN_OR_RETURN(const txn::CommitAnswer answer, commands_.Commit(call.region(), terms, rows, call.deadline));
  if (answer.refusal) *response.mutable_error() = ToProto(*answer.refusal, call.keys);
  if (!answer.refusal) ORRERY_PROBE(runtime_.probes, "server.txn.committed");
  response.set_commit_version(answer.commit.value());
  return Status::Ok();
}

Status TxnService::BatchRollback(TxnCall& call, const kvrpcpb::BatchRollbackRequest& request,
                                 kvrpcpb::BatchRollbackResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> rows, call.Rows(request.keys()));
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Refusal> refusal,
                          commands_.RollBack(call.region(), Timestamp(request.start_version()), rows, call.deadline));
  if (refusal) *response.mutable_error() = ToProto(*refusal, call.keys);
  return Status::Ok();
}

Status TxnService::Cleanup(TxnCall& call, const kvrpcpb::CleanupRequest& request, kvrpcpb::CleanupResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(request.key()));
  ORRERY_RETURN_IF_ERROR(CheckGiven(call, request.current_ts(), "the current timestamp"));
  call.row_key = call.keys.Row(request.key());
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  if (!call.MayWrite(call.row_key)) return CleanUpForeignLock(call, Timestamp(request.start_version()), response);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Refusal> refusal,
                          commands_.Cleanup(call.region(), Timestamp(request.start_version()),
                                            Timestamp(request.current_ts()), call.row_key, call.deadline));
  if (refusal && refusal->kind == Refusal::Kind::kCommitted) {
    response.set_commit_version(refusal->conflict_commit.value());
  } else if (refusal) {
    *response.mutable_error() = ToProto(*refusal, call.keys);
  }
  return Status::Ok();
}

Status TxnService::CheckTxnStatus(TxnCall& call, const kvrpcpb::CheckTxnStatusRequest& request,
                                  kvrpcpb::CheckTxnStatusResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.lock_ts()));
  ORRERY_RETURN_IF_ERROR(CheckTxnKey(request.primary_key()));
  ORRERY_RETURN_IF_ERROR(CheckGiven(call, request.caller_start_ts(), "the caller's timestamp"));
  ORRERY_RETURN_IF_ERROR(CheckGiven(call, request.current_ts(), "the current timestamp"));
  call.row_key = call.keys.Row(request.primary_key());
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  const txn::StatusTerms terms{.start = Timestamp(request.lock_ts()),
                               .caller = Timestamp(request.caller_start_ts()),
                               .now = Timestamp(request.current_ts()),
                               .roll_back_if_missing = request.rollback_if_not_exist(),
                               .ignore_async_commit = request.force_sync_commit(),
                               .pessimistic = request.resolving_pessimistic_lock()};
  ORRERY_ASSIGN_OR_RETURN(const txn::Decided<TransactionStatus> decided, CheckStatusAs(call, terms));
  if (const Refusal* refusal = std::get_if<Refusal>(&decided)) {
    *response.mutable_error() = ToProto(*refusal, call.keys);
    return Status::Ok();
  }
  const TransactionStatus& status = std::get<TransactionStatus>(decided);
  response.set_action(ActionOf(status.action));
  response.set_commit_version(status.commit.value());
  if (status.lock) {
    // Zero would say that the transaction is rolled back.
    response.set_lock_ttl(std::max<uint64_t>(status.lock->ttl_ms, 1));
    *response.mutable_lock_info() = ToProto(*status.lock, call.row_key, call.keys);
  }
  return Status::Ok();
}

Status TxnService::CheckSecondaryLocks(TxnCall& call, const kvrpcpb::CheckSecondaryLocksRequest& request,
                                       kvrpcpb::CheckSecondaryLocksResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckStart(call, request.start_version()));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> rows, call.Rows(request.keys()));
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  ORRERY_ASSIGN_OR_RETURN(
      const txn::SecondariesStatus status,
      commands_.CheckSecondaries(call.region(), Timestamp(request.start_version()), rows, call.deadline));
  response.set_commit_ts(status.commit.value());
  for (const auto& [row_key, lock] : status.locks) *response.add_locks() = ToProto(lock, row_key, call.keys);
  return Status::Ok();
}

Status TxnService::ResolveLock(TxnCall& call, const kvrpcpb::ResolveLockRequest& request,
                               kvrpcpb::ResolveLockResponse& response) {
  txn::Fates fates;
  for (const kvrpcpb::TxnInfo& info : request.txn_infos()) fates[Timestamp(info.txn())] = Timestamp(info.status());
  // Clients that collect garbage themselves ask so where they have found nothing but pessimistic locks.
  if (fates.empty() && request.start_version() == 0) return FindAddressed(store_, call.context).status();
  if (fates.empty()) fates[Timestamp(request.start_version())] = Timestamp(request.commit_version());
  for (const auto& [start, commit] : fates) {
    ORRERY_RETURN_IF_ERROR(CheckStart(call, start.value()));
    if (commit != Timestamp()) ORRERY_RETURN_IF_ERROR(CheckCommit(call, start.value(), commit.value()));
  }
  std::vector<Bytes> rows;
  if (!request.keys().empty()) {
    ORRERY_ASSIGN_OR_RETURN(rows, call.Rows(request.keys()));
  }
  ORRERY_RETURN_IF_ERROR(FindAddressed(store_, call.context).status());
  std::optional<Refusal> refusal;
  if (rows.empty()) {
    ORRERY_RETURN_IF_ERROR(ResolveRegion(call, fates, refusal));
  } else {
    ORRERY_ASSIGN_OR_RETURN(refusal, ResolveRows(call, fates, rows));
  }
  if (refusal) *response.mutable_error() = ToProto(*refusal, call.keys);
  return Status::Ok();
}

/// All locks of these transactions in the region, in portions.
Status TxnService::ResolveRegion(TxnCall& call, const txn::Fates& fates, std::optional<Refusal>& refusal) {
  // Some API V2 clients name their keyspace only in key prefixes, and this request has no key.
  const bool any_keyspace = call.context.api_version() == kvrpcpb::APIVersion::V2 && call.context.keyspace_id() == 0;
  Bytes next;
  while (!refusal) {
    std::vector<Bytes> rows;
    {
      ORRERY_ASSIGN_OR_RETURN(const RegionSnapshot snapshot, reads_.TakeSnapshot(call, txn::kNewest));
      if (next.empty()) next = snapshot.region().begin;
      const std::unique_ptr<EngineIterator> row = snapshot.Scan(ColumnFamily::kLock, next, "");
      for (row->SeekToFirst(); row->Valid() && !kResolvedKeysMax.ReachedBy(rows.size()); row->Next()) {
        ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(row->value()));
        if (fates.contains(lock.start) && (any_keyspace || call.keys.Holds(row->key()))) rows.emplace_back(row->key());
      }
      ORRERY_RETURN_IF_ERROR(row->status());
    }
    if (rows.empty()) return Status::Ok();
    next = rows.back() + '\0';
    ORRERY_ASSIGN_OR_RETURN(refusal, ResolveRows(call, fates, rows));
  }
  return Status::Ok();
}

}  // namespace orrery
