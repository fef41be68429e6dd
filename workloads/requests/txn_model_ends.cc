// The methods of TxnModel that end or prolong transactions, and those that remove ranges.

#include <algorithm>

#include "workloads/requests/txn_model.h"

namespace orrery {

Result<TxnModel::Refusal> TxnModel::CommitLock(const Bytes& key, uint64_t commit) {
  Key& state = keys_[key];
  const Lock lock = *state.lock;
  if (commit < lock.min_commit) {
    kvrpcpb::KeyError error;
    kvrpcpb::CommitTsExpired& expired = *error.mutable_commit_ts_expired();
    expired.set_key(key);
    expired.set_start_ts(lock.start);
    expired.set_attempted_commit_ts(commit);
    expired.set_min_commit_ts(lock.min_commit);
    return Refusal(error);
  }
  const auto present = state.records.find(commit);
  const bool overlaps = present != state.records.end();
  if (commit <= lock.for_update || (overlaps && present->second.type != kvrpcpb::Rollback)) return ModelRejects();
  // Such a record names the last change below it, and readers rely on that.
  const auto is_later_lock = [commit](const auto& record) {
    return record.first > commit && record.second.type == kvrpcpb::Lock;
  };
  if (lock.type != kvrpcpb::Lock && std::ranges::any_of(state.records, is_later_lock)) {
    return ModelUndefined("a commit timestamp from before the prewrite lies below a committed lock");
  }
  state.records[commit] = {
      .type = lock.type, .start = lock.start, .commit = commit, .value = lock.value, .overlapped_rollback = overlaps};
  state.lock.reset();
  return Refusal();
}

Status TxnModel::RollBack(const Bytes& key, uint64_t start) {
  Key& state = keys_[key];
  if (const Record* record = state.CommitOf(start)) {
    return ModelRejects("is committed at " + std::to_string(record->commit));
  }
  const bool own = state.IsLockedBy(start);
  // The secondary of a two-phase transaction needs no record, because its primary decides.
  if (!own || state.lock->primary == key || state.lock->async_commit) state.RecordRollback(start);
  if (own) state.lock.reset();
  return Status::Ok();
}

Status TxnModel::Commit(const kvrpcpb::CommitRequest& request, kvrpcpb::CommitResponse& response) {
  const uint64_t start = request.start_version();
  uint64_t commit = request.commit_version();
  ORRERY_RETURN_IF_ERROR(CheckStart(start));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(commit));
  ORRERY_RETURN_IF_ERROR(RejectUnless(commit > start));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, CheckKeys(request.keys()));
  for (const Bytes& key : keys) {
    if (const Record* record = keys_[key].CommitOf(start)) commit = record->commit;  // The rest follows.
  }
  const auto before = keys_;
  for (const Bytes& key : keys) {
    const Key& state = keys_[key];
    if (state.CommitOf(start) != nullptr) continue;
    Refusal refusal = LockNotFound(key);
    if (state.IsLockedBy(start) && state.lock->prewritten()) {
      ORRERY_ASSIGN_OR_RETURN(refusal, CommitLock(key, commit));
    }
    if (!refusal) continue;
    keys_ = before;
    *response.mutable_error() = *refusal;
    return Status::Ok();
  }
  response.set_commit_version(commit);
  return Status::Ok();
}

Status TxnModel::BatchRollback(const kvrpcpb::BatchRollbackRequest& request,
                               kvrpcpb::BatchRollbackResponse& /*response*/) {
  ORRERY_RETURN_IF_ERROR(CheckStart(request.start_version()));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, CheckKeys(request.keys()));
  for (const Bytes& key : keys) ORRERY_RETURN_IF_ERROR(RollBack(key, request.start_version()));
  return Status::Ok();
}

Status TxnModel::Cleanup(const kvrpcpb::CleanupRequest& request, kvrpcpb::CleanupResponse& response) {
  const uint64_t start = request.start_version();
  ORRERY_RETURN_IF_ERROR(CheckStart(start));
  ORRERY_RETURN_IF_ERROR(CheckKey(request.key()));
  ORRERY_RETURN_IF_ERROR(CheckIssued(request.current_ts()));
  const Key& state = keys_[request.key()];
  if (const Record* record = state.CommitOf(start)) {
    response.set_commit_version(record->commit);
  } else if (state.IsLockedBy(start) && request.current_ts() != 0 && !state.lock->ExpiredAt(request.current_ts())) {
    *response.mutable_error() = Locked(request.key(), *state.lock);
  } else {
    return RollBack(request.key(), start);
  }
  return Status::Ok();
}

Status TxnModel::CheckLockedPrimary(const kvrpcpb::CheckTxnStatusRequest& request,
                                    kvrpcpb::CheckTxnStatusResponse& response) {
  const Bytes& key = request.primary_key();
  std::optional<Lock>& lock = keys_[key].lock;
  const uint64_t caller = request.caller_start_ts();
  const uint64_t now = request.current_ts();
  // The primary alone does not tell whether an async commit has happened.
  if (lock->ExpiredAt(now) && (!lock->async_commit || request.force_sync_commit())) {
    const bool only_unlocks = !lock->prewritten() && request.resolving_pessimistic_lock();
    response.set_action(only_unlocks ? kvrpcpb::TTLExpirePessimisticRollback : kvrpcpb::TTLExpireRollback);
    if (!only_unlocks) return RollBack(key, request.lock_ts());
    lock.reset();
    return Status::Ok();
  }
  if (!lock->async_commit && (caller == UINT64_MAX || (caller != 0 && lock->min_commit != 0))) {
    response.set_action(kvrpcpb::MinCommitTSPushed);
    if (caller != UINT64_MAX && lock->min_commit <= caller) lock->min_commit = std::max(caller + 1, now);
  }
  response.set_lock_ttl(std::max<uint64_t>(lock->ttl_ms, 1));
  *response.mutable_lock_info() = lock->Info(key);
  return Status::Ok();
}

Status TxnModel::CheckTxnStatus(const kvrpcpb::CheckTxnStatusRequest& request,
                                kvrpcpb::CheckTxnStatusResponse& response) {
  const Bytes& key = request.primary_key();
  const uint64_t start = request.lock_ts();
  ORRERY_RETURN_IF_ERROR(CheckStart(start));
  ORRERY_RETURN_IF_ERROR(CheckKey(key));
  ORRERY_RETURN_IF_ERROR(CheckIssued(request.caller_start_ts()));
  ORRERY_RETURN_IF_ERROR(CheckIssued(request.current_ts()));
  Key& state = keys_[key];
  if (state.IsLockedBy(start)) {
    if (state.lock->primary == key) return CheckLockedPrimary(request, response);
    *response.mutable_error() = PrimaryMismatch(key, *state.lock);
  } else if (IsSettled(key, start)) {
    if (const Record* record = state.CommitOf(start)) response.set_commit_version(record->commit);
  } else if (!request.rollback_if_not_exist()) {
    response.mutable_error()->mutable_txn_not_found()->set_start_ts(start);
    response.mutable_error()->mutable_txn_not_found()->set_primary_key(key);
  } else if (request.resolving_pessimistic_lock()) {
    response.set_action(kvrpcpb::LockNotExistDoNothing);
  } else {
    response.set_action(kvrpcpb::LockNotExistRollback);
    state.RecordRollback(start);
  }
  return Status::Ok();
}

/// The first key without a prewritten lock decides for all.
Status TxnModel::CheckSecondaryLocks(const kvrpcpb::CheckSecondaryLocksRequest& request,
                                     kvrpcpb::CheckSecondaryLocksResponse& response) {
  const uint64_t start = request.start_version();
  ORRERY_RETURN_IF_ERROR(CheckStart(start));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, CheckKeys(request.keys()));
  for (const Bytes& key : keys) {
    Key& state = keys_[key];
    if (state.IsLockedBy(start) && state.lock->prewritten()) {
      *response.add_locks() = state.lock->Info(key);
      continue;
    }
    response.clear_locks();
    if (state.IsLockedBy(start)) state.lock.reset();
    if (const Record* record = state.CommitOf(start)) {
      response.set_commit_ts(record->commit);
    } else {
      state.RecordRollback(start);
    }
    break;
  }
  return Status::Ok();
}

Status TxnModel::ResolveLock(const kvrpcpb::ResolveLockRequest& request, kvrpcpb::ResolveLockResponse& response) {
  std::map<uint64_t, uint64_t> outcomes;
  for (const kvrpcpb::TxnInfo& info : request.txn_infos()) outcomes[info.txn()] = info.status();
  if (outcomes.empty() && request.start_version() == 0) return Status::Ok();
  if (outcomes.empty()) outcomes[request.start_version()] = request.commit_version();
  for (const auto& [start, commit] : outcomes) {
    ORRERY_RETURN_IF_ERROR(CheckStart(start));
    ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(commit));
    ORRERY_RETURN_IF_ERROR(RejectUnless(commit == 0 || commit > start));
  }
  const bool whole_region = request.keys().empty();
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, whole_region ? KeysIn("", "") : CheckKeys(request.keys()));
  const auto before = keys_;
  bool changed = false;
  for (const Bytes& key : keys) {
    std::optional<Lock>& lock = keys_[key].lock;
    if (!lock || !outcomes.contains(lock->start)) continue;
    const uint64_t commit = outcomes.at(lock->start);
    if (commit == 0) {
      ORRERY_RETURN_IF_ERROR(RollBack(key, lock->start));
    } else if (!lock->prewritten()) {
      lock.reset();
    } else if (const Result<Refusal> refusal = CommitLock(key, commit); !refusal.ok() || *refusal) {
      if (whole_region && changed) return ModelUndefined("a region is resolved in portions, and a later one fails");
      ORRERY_RETURN_IF_ERROR(refusal.status());
      keys_ = before;
      *response.mutable_error() = **refusal;
      break;
    }
    changed = true;
  }
  return Status::Ok();
}

Status TxnModel::HeartBeat(const kvrpcpb::TxnHeartBeatRequest& request, kvrpcpb::TxnHeartBeatResponse& response) {
  const Bytes& key = request.primary_lock();
  ORRERY_RETURN_IF_ERROR(CheckStart(request.start_version()));
  ORRERY_RETURN_IF_ERROR(CheckKey(key));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(request.min_commit_ts()));
  Key& state = keys_[key];
  if (!state.IsLockedBy(request.start_version())) {
    *response.mutable_error() = LockNotFound(key);
  } else if (Lock& lock = *state.lock; lock.primary != key) {
    *response.mutable_error() = PrimaryMismatch(key, lock);
  } else {
    lock.ttl_ms = std::max(lock.ttl_ms, request.advise_lock_ttl());
    if (!lock.async_commit) lock.min_commit = std::max(lock.min_commit, request.min_commit_ts());
    response.set_lock_ttl(lock.ttl_ms);
  }
  return Status::Ok();
}

Status TxnModel::PessimisticRollback(const kvrpcpb::PessimisticRollbackRequest& request,
                                     kvrpcpb::PessimisticRollbackResponse& /*response*/) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys,
                          request.keys().empty() ? KeysIn("", "") : CheckKeys(request.keys()));
  for (const Bytes& key : keys) {
    Key& state = keys_[key];
    if (!state.IsLockedBy(request.start_version()) || state.lock->prewritten()) continue;
    if (state.lock->for_update <= request.for_update_ts()) state.lock.reset();
  }
  return CheckStart(request.start_version());
}

Status TxnModel::DeleteRange(const kvrpcpb::DeleteRangeRequest& request, kvrpcpb::DeleteRangeResponse& /*response*/) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, KeysIn(request.start_key(), request.end_key()));
  if (request.notify_only()) return Status::Ok();
  for (const Bytes& key : keys) keys_.erase(key);
  return Status::Ok();
}

Status TxnModel::DestroyRange(const kvrpcpb::UnsafeDestroyRangeRequest& request,
                              kvrpcpb::UnsafeDestroyRangeResponse& /*response*/) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, KeysIn(request.start_key(), request.end_key()));
  for (const Bytes& key : keys) keys_.erase(key);
  return Status::Ok();
}

}  // namespace orrery
