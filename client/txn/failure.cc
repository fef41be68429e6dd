#include "client/txn/failure.h"

#include "api/too_old.h"
#include "runtime/base/assert.h"
#include "runtime/base/bytes.h"
#include "runtime/base/status_wire.h"

namespace orrery {
namespace {

KeyFailure Conflict(TransactionFailure failure, std::string words) {
  return {failure, Status(StatusCode::kConflict, std::move(words))};
}

}  // namespace

std::string_view TransactionFailureName(TransactionFailure failure) {
  switch (failure) {
    case TransactionFailure::kNone: return "none";
    case TransactionFailure::kConflict: return "conflict";
    case TransactionFailure::kDeadlock: return "deadlock";
    case TransactionFailure::kRolledBack: return "rolled back";
    case TransactionFailure::kAlreadyExists: return "already exists";
    case TransactionFailure::kRefused: return "refused";
  }
  ORRERY_UNREACHABLE("failure");
}

KeyFailure TooOldFailure() {
  return Conflict(TransactionFailure::kRolledBack,
                  "the transaction is too old: it began before the time for which old versions are kept");
}

KeyFailure FailureOf(const kvrpcpb::KeyError& error) {
  ORRERY_ASSERT(!error.has_locked());
  if (error.has_already_exist()) {
    return {TransactionFailure::kAlreadyExists,
            Status(StatusCode::kAlreadyExists, "key " + Printable(error.already_exist().key()) + " is there already")};
  }
  if (error.has_deadlock())
    return Conflict(TransactionFailure::kDeadlock, "a deadlock: the transaction has to give way");
  if (error.has_conflict()) {
    const kvrpcpb::WriteConflict& conflict = error.conflict();
    if (conflict.reason() == kvrpcpb::WriteConflict::SelfRolledBack) {
      if (conflict.conflict_commit_ts() == 0) return TooOldFailure();  // No rollback was found, nor anything else.
      return Conflict(TransactionFailure::kRolledBack, "others have rolled the transaction back");
    }
    return Conflict(TransactionFailure::kConflict, "key " + Printable(conflict.key()) + " was written by another at " +
                                                       std::to_string(conflict.conflict_commit_ts()));
  }
  if (error.has_txn_not_found() && !error.abort().empty()) {
    return Conflict(TransactionFailure::kRolledBack, error.abort());
  }
  if (error.has_txn_lock_not_found() || error.has_txn_not_found()) {
    return Conflict(TransactionFailure::kRolledBack,
                    "the transaction's locks are gone: others have rolled it back" +
                        (error.retryable().empty() ? "" : " (" + error.retryable() + ")"));
  }
  if (error.has_commit_ts_expired() || error.has_commit_ts_too_large() || !error.retryable().empty()) {
    return Conflict(TransactionFailure::kConflict,
                    error.retryable().empty() ? "the timestamp of the commit does not do" : error.retryable());
  }
  const std::string words = error.abort().empty() ? error.ShortDebugString() : error.abort();
  return {TransactionFailure::kRefused, StatusFromWire(StatusCode::kInvalidArgument, words),
          IsReadTooOld(error.abort())};
}

Status StayedLocked(const kvrpcpb::LockInfo& lock) {
  return Status(StatusCode::kTimeout, "key " + Printable(lock.key()) + " stayed locked by transaction " +
                                          std::to_string(lock.lock_version()));
}

}  // namespace orrery
