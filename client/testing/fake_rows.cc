#include "client/testing/fake_rows.h"

#include <algorithm>

#include "api/timestamp.h"
#include "runtime/base/assert.h"

namespace orrery::testing {
namespace {

using Row = FakeRows::Row;

template <class List>
bool Has(const List& list, uint64_t start) {
  return std::find(list.begin(), list.end(), start) != list.end();
}

bool IsPessimistic(const Row& row) {
  return row.lock->info.lock_type() == kvrpcpb::PessimisticLock;
}

bool IsLockedBy(const Row& row, uint64_t start) {
  return row.lock && row.lock->info.lock_version() == start;
}

/// Zero if the transaction has not committed to this row.
uint64_t CommitOf(const Row& row, uint64_t start) {
  for (const auto& [commit, version] : row.versions) {
    if (version.start == start) return commit;
  }
  return 0;
}

/// The newest version that says something of the value.
const std::pair<const uint64_t, FakeRows::Version>* NewestAt(const Row& row, uint64_t at) {
  for (auto version = row.versions.lower_bound(at); version != row.versions.end(); ++version) {
    if (version->second.op != kvrpcpb::Lock) return &*version;
  }
  return nullptr;
}

bool Exists(const Row& row) {
  const auto* newest = NewestAt(row, UINT64_MAX);
  return newest != nullptr && newest->second.op == kvrpcpb::Put;
}

void SetConflict(const Bytes& key, uint64_t start, uint64_t commit, kvrpcpb::WriteConflict::Reason reason,
                 kvrpcpb::KeyError* error) {
  error->mutable_conflict()->set_key(key);
  error->mutable_conflict()->set_start_ts(start);
  error->mutable_conflict()->set_conflict_commit_ts(commit);
  error->mutable_conflict()->set_reason(reason);
  error->set_retryable("write conflict");
}

}  // namespace

size_t FakeRows::locks() const {
  return static_cast<size_t>(
      std::count_if(rows_.begin(), rows_.end(), [](const auto& row) { return row.second.lock.has_value(); }));
}

void FakeRows::CommitRow(Row& row, uint64_t commit) {
  const Lock& lock = *row.lock;
  row.versions[commit] = {.op = lock.info.lock_type(), .start = lock.info.lock_version(), .value = lock.value};
  row.lock.reset();
}

void FakeRows::RollBackRow(Row& row, uint64_t start) {
  if (IsLockedBy(row, start)) row.lock.reset();
  row.rolled_back.insert(start);
}

std::optional<Bytes> FakeRows::Read(const Bytes& key, uint64_t version, const kvrpcpb::Context& context,
                                    kvrpcpb::KeyError* error) {
  largest_read_ = std::max(largest_read_, version);
  const auto found = rows_.find(key);
  if (found == rows_.end()) return std::nullopt;
  const Row& row = found->second;
  if (row.lock && !IsPessimistic(row) && row.lock->info.lock_type() != kvrpcpb::Lock) {
    const kvrpcpb::LockInfo& lock = row.lock->info;
    if (Has(context.committed_locks(), lock.lock_version())) {
      return lock.lock_type() == kvrpcpb::Put ? std::optional(row.lock->value) : std::nullopt;
    }
    const bool later = lock.lock_version() > version || lock.min_commit_ts() > version;
    if (!later && !Has(context.resolved_locks(), lock.lock_version())) {
      *error->mutable_locked() = lock;
      return std::nullopt;
    }
  }
  const auto* newest = NewestAt(row, version);
  return newest != nullptr && newest->second.op == kvrpcpb::Put ? std::optional(newest->second.value) : std::nullopt;
}

void FakeRows::Get(const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response) {
  kvrpcpb::KeyError error;
  std::optional<Bytes> value = Read(request.key(), request.version(), request.context(), &error);
  if (error.has_locked()) *response.mutable_error() = error;
  response.set_not_found(!value);
  if (value) response.set_value(*std::move(value));
}

void FakeRows::BatchGet(const kvrpcpb::BatchGetRequest& request, kvrpcpb::BatchGetResponse& response) {
  for (const Bytes& key : request.keys()) {
    kvrpcpb::KvPair pair;
    std::optional<Bytes> value = Read(key, request.version(), request.context(), pair.mutable_error());
    if (!pair.error().has_locked()) pair.clear_error();
    if (!value && !pair.has_error()) continue;
    pair.set_key(key);
    if (value) pair.set_value(*std::move(value));
    *response.add_pairs() = std::move(pair);
  }
}

void FakeRows::Scan(const kvrpcpb::ScanRequest& request, kvrpcpb::ScanResponse& response) {
  const Bytes& low = request.reverse() ? request.end_key() : request.start_key();
  const Bytes& high = request.reverse() ? request.start_key() : request.end_key();
  std::vector<Bytes> keys;
  for (const auto& [key, row] : rows_) {
    if (key >= low && (high.empty() || key < high)) keys.push_back(key);
  }
  if (request.reverse()) std::reverse(keys.begin(), keys.end());
  for (const Bytes& key : keys) {
    if (response.pairs_size() == static_cast<int>(request.limit())) return;
    kvrpcpb::KvPair pair;
    std::optional<Bytes> value = Read(key, request.version(), request.context(), pair.mutable_error());
    if (!pair.error().has_locked()) pair.clear_error();
    if (!value && !pair.has_error()) continue;
    pair.set_key(key);
    if (value && !request.key_only()) pair.set_value(*std::move(value));
    *response.add_pairs() = std::move(pair);
  }
}

bool FakeRows::MayPrewrite(const kvrpcpb::PrewriteRequest& request, int index, kvrpcpb::KeyError* error) {
  const kvrpcpb::Mutation& mutation = request.mutations(index);
  const uint64_t start = request.start_version();
  const Row& row = rows_[mutation.key()];
  if (CommitOf(row, start) != 0) return true;
  if (row.rolled_back.contains(start)) {
    SetConflict(mutation.key(), start, start, kvrpcpb::WriteConflict::SelfRolledBack, error);
    return false;
  }
  if (IsLockedBy(row, start)) return true;
  if (row.lock) {
    *error->mutable_locked() = row.lock->info;
    return false;
  }
  const auto* newest = NewestAt(row, UINT64_MAX);
  const bool must_be_locked = request.pessimistic_actions_size() > index &&
                              request.pessimistic_actions(index) == kvrpcpb::PrewriteRequest::DO_PESSIMISTIC_CHECK;
  if (must_be_locked || (newest != nullptr && newest->first > start)) {
    const auto reason = must_be_locked ? kvrpcpb::WriteConflict::PessimisticRetry : kvrpcpb::WriteConflict::Optimistic;
    SetConflict(mutation.key(), start, newest == nullptr ? 0 : newest->first, reason, error);
    return false;
  }
  const bool must_be_absent = mutation.op() == kvrpcpb::Insert || mutation.op() == kvrpcpb::CheckNotExists;
  if (!must_be_absent || !Exists(row)) return true;
  error->mutable_already_exist()->set_key(mutation.key());
  return false;
}

void FakeRows::Prewrite(const kvrpcpb::PrewriteRequest& request, kvrpcpb::PrewriteResponse& response) {
  for (int i = 0; i < request.mutations_size(); ++i) {
    kvrpcpb::KeyError error;
    if (!MayPrewrite(request, i, &error)) *response.add_errors() = error;
  }
  if (response.errors_size() > 0) return;
  const uint64_t start = request.start_version();
  const uint64_t least = std::max({largest_read_ + 1, start + 1, request.for_update_ts() + 1, request.min_commit_ts()});
  const bool needs_two_phases = falls_back || (request.max_commit_ts() != 0 && least > request.max_commit_ts());
  const bool one_phase = request.try_one_pc() && !needs_two_phases;
  const bool async = request.use_async_commit() && !one_phase && !needs_two_phases;
  uint64_t answer = async ? least : 0;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    Row& row = rows_[mutation.key()];
    if (const uint64_t commit = CommitOf(row, start); commit != 0) {
      (request.try_one_pc() ? response.set_one_pc_commit_ts(commit) : response.set_min_commit_ts(commit));
      return;
    }
    if (mutation.op() == kvrpcpb::CheckNotExists) continue;
    if (IsLockedBy(row, start) && !IsPessimistic(row)) {
      answer = row.lock->info.use_async_commit() ? std::max<uint64_t>(answer, row.lock->info.min_commit_ts()) : 0;
      continue;
    }
    Lock lock{.value = mutation.value()};
    lock.info.set_primary_lock(request.primary_lock());
    lock.info.set_lock_version(start);
    lock.info.set_key(mutation.key());
    lock.info.set_lock_ttl(request.lock_ttl());
    lock.info.set_txn_size(request.txn_size());
    lock.info.set_lock_type(mutation.op() == kvrpcpb::Insert ? kvrpcpb::Put : mutation.op());
    lock.info.set_use_async_commit(async);
    lock.info.set_min_commit_ts(async ? least : request.min_commit_ts());
    if (async && mutation.key() == request.primary_lock()) *lock.info.mutable_secondaries() = request.secondaries();
    row.lock = std::move(lock);
    if (one_phase) CommitRow(row, least);
  }
  response.set_min_commit_ts(answer);
  if (one_phase) response.set_one_pc_commit_ts(least);
}

void FakeRows::Commit(const kvrpcpb::CommitRequest& request, kvrpcpb::CommitResponse& response) {
  const uint64_t start = request.start_version();
  for (const Bytes& key : request.keys()) {
    const Row& row = rows_[key];
    if (const uint64_t commit = CommitOf(row, start); commit != 0) {
      response.set_commit_version(commit);
      continue;
    }
    if (!IsLockedBy(row, start) || IsPessimistic(row)) {
      response.mutable_error()->mutable_txn_lock_not_found()->set_key(key);
      response.mutable_error()->set_retryable("TxnLockNotFound");
      return;
    }
    if (row.lock->info.min_commit_ts() > request.commit_version()) {
      response.mutable_error()->mutable_commit_ts_expired()->set_min_commit_ts(row.lock->info.min_commit_ts());
      return;
    }
  }
  for (const Bytes& key : request.keys()) {
    if (IsLockedBy(rows_[key], start)) CommitRow(rows_[key], request.commit_version());
  }
  if (response.commit_version() == 0) response.set_commit_version(request.commit_version());
}

void FakeRows::BatchRollback(const kvrpcpb::BatchRollbackRequest& request, kvrpcpb::BatchRollbackResponse& response) {
  for (const Bytes& key : request.keys()) {
    if (CommitOf(rows_[key], request.start_version()) != 0) {
      response.mutable_error()->set_abort("the transaction is committed");
      return;
    }
  }
  for (const Bytes& key : request.keys()) RollBackRow(rows_[key], request.start_version());
}

void FakeRows::CheckTxnStatus(const kvrpcpb::CheckTxnStatusRequest& request,
                              kvrpcpb::CheckTxnStatusResponse& response) {
  Row& row = rows_[request.primary_key()];
  const uint64_t start = request.lock_ts();
  largest_read_ = std::max<uint64_t>(largest_read_, request.caller_start_ts());
  if (IsLockedBy(row, start)) {
    kvrpcpb::LockInfo& lock = row.lock->info;
    *response.mutable_lock_info() = lock;
    response.set_lock_ttl(lock.lock_ttl());
    if (lock.use_async_commit() && !request.force_sync_commit()) return;
    const uint64_t now = PhysicalMs(Timestamp(request.current_ts()));
    if (now < PhysicalMs(Timestamp(start)) + lock.lock_ttl()) {
      if (request.caller_start_ts() == 0 || lock.use_async_commit()) return;
      lock.set_min_commit_ts(std::max<uint64_t>(lock.min_commit_ts(), request.caller_start_ts() + 1));
      return response.set_action(kvrpcpb::MinCommitTSPushed);
    }
    const bool lock_only = IsPessimistic(row) && request.resolving_pessimistic_lock();
    response.set_lock_ttl(0);
    response.set_action(lock_only ? kvrpcpb::TTLExpirePessimisticRollback : kvrpcpb::TTLExpireRollback);
    if (lock_only) return row.lock.reset();
    return RollBackRow(row, start);
  }
  if (const uint64_t commit = CommitOf(row, start); commit != 0) return response.set_commit_version(commit);
  if (row.rolled_back.contains(start)) return;
  if (!request.rollback_if_not_exist()) {
    return response.mutable_error()->mutable_txn_not_found()->set_start_ts(start);
  }
  if (request.resolving_pessimistic_lock()) return response.set_action(kvrpcpb::LockNotExistDoNothing);
  response.set_action(kvrpcpb::LockNotExistRollback);
  RollBackRow(row, start);
}

void FakeRows::CheckSecondaryLocks(const kvrpcpb::CheckSecondaryLocksRequest& request,
                                   kvrpcpb::CheckSecondaryLocksResponse& response) {
  const uint64_t start = request.start_version();
  for (const Bytes& key : request.keys()) {
    Row& row = rows_[key];
    if (IsLockedBy(row, start) && !IsPessimistic(row)) {
      *response.add_locks() = row.lock->info;
      continue;
    }
    response.clear_locks();
    response.set_commit_ts(CommitOf(row, start));
    if (response.commit_ts() == 0) RollBackRow(row, start);
    return;
  }
}

void FakeRows::ResolveLock(const kvrpcpb::ResolveLockRequest& request, kvrpcpb::ResolveLockResponse&) {
  for (auto& [key, row] : rows_) {
    const bool meant = request.keys_size() == 0 ||
                       std::find(request.keys().begin(), request.keys().end(), key) != request.keys().end();
    if (!meant || !IsLockedBy(row, request.start_version()) || IsPessimistic(row)) continue;
    if (request.commit_version() != 0) {
      CommitRow(row, request.commit_version());
    } else {
      RollBackRow(row, request.start_version());
    }
  }
}

void FakeRows::HeartBeat(const kvrpcpb::TxnHeartBeatRequest& request, kvrpcpb::TxnHeartBeatResponse& response) {
  Row& row = rows_[request.primary_lock()];
  if (!IsLockedBy(row, request.start_version())) {
    return response.mutable_error()->mutable_txn_not_found()->set_start_ts(request.start_version());
  }
  kvrpcpb::LockInfo& lock = row.lock->info;
  lock.set_lock_ttl(std::max<uint64_t>(lock.lock_ttl(), request.advise_lock_ttl()));
  response.set_lock_ttl(lock.lock_ttl());
}

void FakeRows::PessimisticLock(const kvrpcpb::PessimisticLockRequest& request,
                               kvrpcpb::PessimisticLockResponse& response) {
  const uint64_t start = request.start_version();
  const bool forces = request.wake_up_mode() == kvrpcpb::WakeUpModeForceLock;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    const Row& row = rows_[mutation.key()];
    const auto* newest = NewestAt(row, UINT64_MAX);
    if (CommitOf(row, start) != 0 || row.rolled_back.contains(start)) {
      SetConflict(mutation.key(), start, start, kvrpcpb::WriteConflict::SelfRolledBack, response.add_errors());
    } else if (row.lock && !IsLockedBy(row, start)) {
      *response.add_errors()->mutable_locked() = row.lock->info;
    } else if (!forces && newest != nullptr && newest->first > request.for_update_ts()) {
      SetConflict(mutation.key(), start, newest->first, kvrpcpb::WriteConflict::PessimisticRetry,
                  response.add_errors());
    } else if (mutation.assertion() == kvrpcpb::NotExist && Exists(row)) {
      response.add_errors()->mutable_already_exist()->set_key(mutation.key());
    }
  }
  if (response.errors_size() > 0) return;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    Row& row = rows_[mutation.key()];
    if (!row.lock) row.lock.emplace();
    row.lock->info.set_primary_lock(request.primary_lock());
    row.lock->info.set_lock_version(start);
    row.lock->info.set_key(mutation.key());
    row.lock->info.set_lock_ttl(request.lock_ttl());
    row.lock->info.set_lock_type(kvrpcpb::PessimisticLock);
    row.lock->info.set_lock_for_update_ts(request.for_update_ts());
    const auto* newest = NewestAt(row, UINT64_MAX);
    const bool exists = Exists(row);
    response.add_values(exists ? newest->second.value : Bytes());
    response.add_not_founds(!exists);
  }
}

void FakeRows::PessimisticRollback(const kvrpcpb::PessimisticRollbackRequest& request,
                                   kvrpcpb::PessimisticRollbackResponse&) {
  for (auto& [key, row] : rows_) {
    const bool named =
        request.keys().empty() || std::find(request.keys().begin(), request.keys().end(), key) != request.keys().end();
    const bool meant = named && IsLockedBy(row, request.start_version()) && IsPessimistic(row) &&
                       row.lock->info.lock_for_update_ts() <= request.for_update_ts();
    if (meant) row.lock.reset();
  }
}

}  // namespace orrery::testing
