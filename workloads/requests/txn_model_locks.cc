// The methods of TxnModel that take locks.

#include <algorithm>

#include "api/limits.h"
#include "workloads/requests/txn_model.h"

namespace orrery {
namespace {

using kvrpcpb::PrewriteRequest;

/// What protects the write of a mutation from a concurrent one.
PrewriteRequest::PessimisticAction ConflictCheckOf(const PrewriteRequest& request, int index) {
  if (request.for_update_ts() == 0) {
    return request.skip_constraint_check() ? PrewriteRequest::SKIP_PESSIMISTIC_CHECK
                                           : PrewriteRequest::DO_CONSTRAINT_CHECK;
  }
  return index < request.pessimistic_actions_size() ? request.pessimistic_actions(index)
                                                    : PrewriteRequest::SKIP_PESSIMISTIC_CHECK;
}

/// The for_update_ts that the client expects on its lock; 0: any.
uint64_t ExpectedForUpdate(const PrewriteRequest& request, int index) {
  uint64_t expected = 0;
  for (const auto& constraint : request.for_update_ts_constraints()) {
    if (constraint.index() == static_cast<uint32_t>(index)) expected = constraint.expected_for_update_ts();
  }
  return expected;
}

/// Only a request with all keys of its transaction can commit in one phase.
bool MayCommitInOnePhase(const PrewriteRequest& request) {
  const auto is_mutated = [&request](const Bytes& key) {
    return std::ranges::any_of(request.mutations(), [&key](const auto& mutation) { return mutation.key() == key; });
  };
  return request.try_one_pc() && is_mutated(request.primary_lock()) &&
         std::ranges::all_of(request.secondaries(), is_mutated);
}

}  // namespace

template <class Request>
Status TxnModel::CheckLocking(const Request& request) {
  ORRERY_RETURN_IF_ERROR(CheckStart(request.start_version()));
  ORRERY_RETURN_IF_ERROR(CheckKey(request.primary_lock()));
  ORRERY_RETURN_IF_ERROR(CheckBelowMaximum(std::max(request.for_update_ts(), request.min_commit_ts())));
  std::set<Bytes> keys;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    ORRERY_RETURN_IF_ERROR(CheckKey(mutation.key()));
    ORRERY_RETURN_IF_ERROR(RejectUnless(keys.insert(mutation.key()).second));
  }
  return RejectUnless(!keys.empty());
}

Status TxnModel::CheckPrewrite(const PrewriteRequest& request) {
  constexpr kvrpcpb::Op kOps[] = {kvrpcpb::Put, kvrpcpb::Del, kvrpcpb::Lock, kvrpcpb::Insert, kvrpcpb::CheckNotExists};
  for (const Bytes& secondary : request.secondaries()) ORRERY_RETURN_IF_ERROR(CheckKey(secondary));
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    ORRERY_RETURN_IF_ERROR(RejectUnless(std::ranges::count(kOps, mutation.op()) > 0));
    ORRERY_RETURN_IF_ERROR(RejectUnless(mutation.value().size() <= kValueBytesMax));
  }
  for (const auto& constraint : request.for_update_ts_constraints()) {
    ORRERY_RETURN_IF_ERROR(RejectUnless(constraint.index() < static_cast<uint32_t>(request.mutations_size())));
  }
  return CheckLocking(request);
}

Result<TxnModel::Refusal> TxnModel::RefusePrewrite(const PrewriteRequest& request, int index) {
  const kvrpcpb::Mutation& mutation = request.mutations(index);
  const Bytes& key = mutation.key();
  const Key& state = keys_[key];
  const uint64_t start = request.start_version();
  const bool own = state.IsLockedBy(start);
  if (state.CommitOf(start) != nullptr || (own && state.lock->prewritten())) return Refusal();  // A repeat.
  if (state.IsRolledBack(start)) return Refusal(SelfRolledBack(key, start));

  const auto check = ConflictCheckOf(request, index);
  const uint64_t expected = ExpectedForUpdate(request, index);
  const bool holds_lock = own && (expected == 0 || expected == state.lock->for_update);
  const Record* newest = holds_lock ? nullptr : state.NewestCommit();
  const uint64_t newest_commit = newest == nullptr ? 0 : newest->commit;
  const bool taken = state.lock && !own;
  // A lost pessimistic lock does no harm if nobody has used the key since.
  if (check == PrewriteRequest::DO_PESSIMISTIC_CHECK && (taken || newest_commit > std::max(start, expected))) {
    return ModelRejects("PessimisticLockNotFound");
  }
  if (taken) return Refusal(Locked(key, *state.lock));
  if (check == PrewriteRequest::DO_CONSTRAINT_CHECK && newest != nullptr && newest_commit > start) {
    return Refusal(Conflict(key, start, *newest,
                            request.for_update_ts() == 0 ? kvrpcpb::WriteConflict::Optimistic
                                                         : kvrpcpb::WriteConflict::LazyUniquenessCheck));
  }

  const bool must_miss = mutation.op() == kvrpcpb::Insert || mutation.op() == kvrpcpb::CheckNotExists;
  if (must_miss && state.Exists()) return Refusal(AlreadyExists(key));
  const bool asserts = request.assertion_level() != kvrpcpb::Off && mutation.assertion() != kvrpcpb::None;
  if (!asserts || (mutation.assertion() == kvrpcpb::Exist) == state.Exists()) return Refusal();
  kvrpcpb::KeyError error;
  kvrpcpb::AssertionFailed& failed = *error.mutable_assertion_failed();
  failed.set_key(key);
  failed.set_start_ts(start);
  failed.set_assertion(state.Exists() ? kvrpcpb::NotExist : kvrpcpb::Exist);
  if (const Record* change = state.ChangeAt(UINT64_MAX)) {
    failed.set_existing_start_ts(change->start);
    failed.set_existing_commit_ts(change->commit);
  }
  return Refusal(error);
}

/// The store may always fall back. Otherwise it chooses a timestamp above everything that has seen the keys.
uint64_t TxnModel::ChooseCommit(const PrewriteRequest& request, uint64_t seen) {
  const uint64_t start = request.start_version();
  uint64_t least = std::max({start + 1, request.for_update_ts() + 1, request.min_commit_ts()});
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    const Key& state = keys_[mutation.key()];
    const bool repeated = state.lock && state.lock->prewritten();
    if (repeated && (!state.lock->async_commit || MayCommitInOnePhase(request))) return 0;
    if (mutation.op() == kvrpcpb::CheckNotExists && !repeated) continue;
    if (state.lock) least = std::max(least, state.lock->min_commit);
    if (repeated) continue;
    least = std::max({least, state.newest_read + 1, state.records.empty() ? 0 : state.records.begin()->first + 1});
  }
  const uint64_t chosen = std::max(least, seen);
  return seen == 0 || (request.max_commit_ts() != 0 && chosen > request.max_commit_ts()) ? 0 : chosen;
}

/// `async_commit`: the least commit timestamp, or 0 for two-phase commit.
void TxnModel::WriteLock(const PrewriteRequest& request, const kvrpcpb::Mutation& mutation, uint64_t async_commit) {
  std::optional<Lock>& present = keys_[mutation.key()].lock;
  const Lock before = present.value_or(Lock());
  Lock lock{.type = mutation.op() == kvrpcpb::Insert ? kvrpcpb::Put : mutation.op(),
            .primary = request.primary_lock(),
            .start = request.start_version(),
            .ttl_ms = std::max(request.lock_ttl(), before.ttl_ms),
            .for_update = request.for_update_ts(),
            .txn_size = request.txn_size(),
            .min_commit = std::max({request.min_commit_ts(), before.min_commit, async_commit}),
            .async_commit = async_commit != 0};
  if (lock.type == kvrpcpb::Put) lock.value = mutation.value();
  if (lock.async_commit && lock.primary == mutation.key()) {
    lock.secondaries.assign(request.secondaries().begin(), request.secondaries().end());
  }
  present = std::move(lock);
}

Status TxnModel::Prewrite(const PrewriteRequest& request, const kvrpcpb::PrewriteResponse& seen,
                          kvrpcpb::PrewriteResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckPrewrite(request));
  // Any other error hides the locks in the way, and those hide a failed assertion.
  Refusal assertion;
  for (int i = 0; i < request.mutations_size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const Refusal refusal, RefusePrewrite(request, i));
    if (refusal && refusal->has_assertion_failed() && !assertion) assertion = refusal;
    if (!refusal || refusal->has_assertion_failed()) continue;
    if (!refusal->has_locked()) response.clear_errors();
    *response.add_errors() = *refusal;
    if (!refusal->has_locked()) break;
  }
  if (assertion && response.errors().empty()) *response.add_errors() = *assertion;
  if (!response.errors().empty()) return Status::Ok();

  const bool one_phase = MayCommitInOnePhase(request);
  const auto answer = [&](uint64_t commit) {
    if (one_phase) response.set_one_pc_commit_ts(commit);
    if (!one_phase && request.use_async_commit()) response.set_min_commit_ts(commit);
    return Status::Ok();
  };
  std::vector<const kvrpcpb::Mutation*> unwritten;
  std::vector<const Lock*> repeated;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    const Key& state = keys_[mutation.key()];
    if (const Record* record = state.CommitOf(request.start_version())) return answer(record->commit);
    if (state.lock && state.lock->prewritten()) {
      repeated.push_back(&*state.lock);
    } else if (mutation.op() != kvrpcpb::CheckNotExists) {
      unwritten.push_back(&mutation);
    }
  }
  if (unwritten.empty() && !repeated.empty()) {  // A repeat gets the first answer.
    if (!std::ranges::all_of(repeated, &Lock::async_commit)) return Status::Ok();
    response.set_min_commit_ts(std::ranges::max(repeated, {}, &Lock::min_commit)->min_commit);
    return Status::Ok();
  }
  const uint64_t offered = one_phase ? seen.one_pc_commit_ts() : request.use_async_commit() ? seen.min_commit_ts() : 0;
  const uint64_t commit = ChooseCommit(request, offered);
  for (const kvrpcpb::Mutation* mutation : unwritten) {
    WriteLock(request, *mutation, commit);
    if (one_phase && commit != 0) ORRERY_RETURN_IF_ERROR(CommitLock(mutation->key(), commit).status());
  }
  return answer(commit);
}

Result<TxnModel::Refusal> TxnModel::LockKey(const kvrpcpb::PessimisticLockRequest& request,
                                            const kvrpcpb::Mutation& mutation,
                                            kvrpcpb::PessimisticLockKeyResult& result) {
  const Bytes& key = mutation.key();
  Key& state = keys_[key];
  const uint64_t start = request.start_version();
  if (const Record* own = state.CommitOf(start)) {
    return Refusal(Conflict(key, start, *own, kvrpcpb::WriteConflict::PessimisticRetry));
  }
  if (state.IsRolledBack(start)) return Refusal(SelfRolledBack(key, start));
  if (state.lock && state.lock->start != start) return Refusal(Locked(key, *state.lock));
  if (state.lock && state.lock->prewritten()) return ModelRejects();

  const Lock before = state.lock.value_or(Lock());
  const Record* newest = state.NewestCommit();
  const uint64_t newest_commit = newest == nullptr ? 0 : newest->commit;
  const bool violates = mutation.assertion() == kvrpcpb::NotExist && state.Exists();
  const bool locks = !violates && (state.Exists() || !request.lock_only_if_exists());
  // Fair locking takes the lock as of the conflicting commit, and reports that.
  const bool forced = locks && request.wake_up_mode() == kvrpcpb::WakeUpModeForceLock;
  const uint64_t as_of = std::max({request.for_update_ts(), newest_commit, before.for_update});
  if (!forced && newest != nullptr && newest_commit > request.for_update_ts()) {
    return Refusal(Conflict(key, start, *newest, kvrpcpb::WriteConflict::PessimisticRetry));
  }
  if (violates) return Refusal(AlreadyExists(key));

  const bool conflicts = forced && as_of > request.for_update_ts();
  result.set_type(conflicts ? kvrpcpb::LockResultLockedWithConflict : kvrpcpb::LockResultNormal);
  result.set_locked_with_conflict_ts(conflicts ? as_of : 0);
  result.set_existence(state.Exists());
  if (state.Exists() && (conflicts || request.return_values())) result.set_value(state.ChangeAt(UINT64_MAX)->value);
  if (!locks) return Refusal();
  const bool is_late = state.lock && as_of > request.for_update_ts();
  const uint64_t pushed = conflicts && request.min_commit_ts() != 0 ? as_of + 1 : 0;
  state.lock = Lock{.primary = is_late ? before.primary : request.primary_lock(),
                    .start = start,
                    .ttl_ms = std::max(request.lock_ttl(), before.ttl_ms),
                    .for_update = as_of,
                    .min_commit = std::max({request.min_commit_ts(), before.min_commit, pushed})};
  return Refusal();
}

Status TxnModel::PessimisticLock(const kvrpcpb::PessimisticLockRequest& request,
                                 const kvrpcpb::PessimisticLockResponse& seen,
                                 kvrpcpb::PessimisticLockResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckLocking(request));
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    ORRERY_RETURN_IF_ERROR(RejectUnless(mutation.op() == kvrpcpb::PessimisticLock));
  }
  const bool fair = request.wake_up_mode() == kvrpcpb::WakeUpModeForceLock;
  const auto before = keys_;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    kvrpcpb::PessimisticLockKeyResult result;
    ORRERY_ASSIGN_OR_RETURN(Refusal refusal, LockKey(request, mutation, result));
    if (fair) *response.add_results() = result;
    if (!fair && request.return_values()) response.add_values(result.value());
    if (!fair && (request.return_values() || request.check_existence())) response.add_not_founds(!result.existence());
    if (!refusal) continue;
    if (refusal->has_locked() && request.wait_timeout() >= 0) {
      // The deadlock detector learns late that a wait has ended, so it may still see the holder wait.
      const bool deadlock = !seen.errors().empty() && seen.errors(0).has_deadlock();
      if (deadlock && waiters_.contains(refusal->locked().lock_version())) refusal = seen.errors(0);
      waiters_.insert(request.start_version());
    }
    keys_ = before;
    response.Clear();
    *response.add_errors() = *refusal;
    for (int i = 0; fair && i < request.mutations_size(); ++i) {
      response.add_results()->set_type(kvrpcpb::LockResultFailed);
    }
    break;
  }
  return Status::Ok();
}

}  // namespace orrery
