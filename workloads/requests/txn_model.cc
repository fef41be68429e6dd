#include "workloads/requests/txn_model.h"

#include <algorithm>

#include "api/keys/txn_key.h"
#include "api/timestamp.h"
#include "runtime/base/assert.h"
#include "workloads/requests/request_generator.h"

namespace orrery {

Status TxnModel::Apply(StoreMethod method, const ModelCall& call) {
  switch (method) {
    case StoreMethod::kKvGet: return call.To(*this, &TxnModel::Get);
    case StoreMethod::kKvBatchGet: return call.To(*this, &TxnModel::BatchGet);
    case StoreMethod::kKvScan: return call.To(*this, &TxnModel::Scan);
    case StoreMethod::kKvScanLock: return call.To(*this, &TxnModel::ScanLock);
    case StoreMethod::kMvccGetByKey: return call.To(*this, &TxnModel::GetByKey);
    case StoreMethod::kMvccGetByStartTs: return call.To(*this, &TxnModel::GetByStart);
    case StoreMethod::kKvPrewrite: return call.To(*this, &TxnModel::Prewrite);
    case StoreMethod::kKvPessimisticLock: return call.To(*this, &TxnModel::PessimisticLock);
    case StoreMethod::kKvCommit: return call.To(*this, &TxnModel::Commit);
    case StoreMethod::kKvBatchRollback: return call.To(*this, &TxnModel::BatchRollback);
    case StoreMethod::kKvCleanup: return call.To(*this, &TxnModel::Cleanup);
    case StoreMethod::kKvCheckTxnStatus: return call.To(*this, &TxnModel::CheckTxnStatus);
    case StoreMethod::kKvCheckSecondaryLocks: return call.To(*this, &TxnModel::CheckSecondaryLocks);
    case StoreMethod::kKvResolveLock: return call.To(*this, &TxnModel::ResolveLock);
    case StoreMethod::kKvTxnHeartBeat: return call.To(*this, &TxnModel::HeartBeat);
    case StoreMethod::kKvPessimisticRollback: return call.To(*this, &TxnModel::PessimisticRollback);
    case StoreMethod::kKvDeleteRange: return call.To(*this, &TxnModel::DeleteRange);
    case StoreMethod::kUnsafeDestroyRange: return call.To(*this, &TxnModel::DestroyRange);
    default: ORRERY_UNREACHABLE(MethodName(method));
  }
}

bool TxnModel::IsSettled(const Bytes& key, uint64_t start) const {
  const auto found = keys_.find(key);
  return found != keys_.end() && (found->second.CommitOf(start) != nullptr || found->second.IsRolledBack(start));
}

bool TxnModel::Lock::ExpiredAt(uint64_t now) const {
  const uint64_t start_ms = PhysicalMs(Timestamp(start));
  return now == UINT64_MAX || std::max(PhysicalMs(Timestamp(now)), start_ms) - start_ms > ttl_ms;
}

kvrpcpb::LockInfo TxnModel::Lock::Info(const Bytes& key) const {
  kvrpcpb::LockInfo info;
  info.set_key(key);
  info.set_lock_type(type);
  info.set_primary_lock(primary);
  info.set_lock_version(start);
  info.set_lock_ttl(ttl_ms);
  info.set_lock_for_update_ts(for_update);
  info.set_txn_size(txn_size);
  info.set_min_commit_ts(min_commit);
  info.set_use_async_commit(async_commit);
  for (const Bytes& secondary : secondaries) info.add_secondaries(secondary);
  return info;
}

const TxnModel::Record* TxnModel::Key::ChangeAt(uint64_t at) const {
  for (const auto& [commit, record] : records) {
    if (commit <= at && (record.type == kvrpcpb::Put || record.type == kvrpcpb::Del)) return &record;
  }
  return nullptr;
}

const TxnModel::Record* TxnModel::Key::NewestCommit() const {
  for (const auto& [commit, record] : records) {
    if (record.type != kvrpcpb::Rollback) return &record;
  }
  return nullptr;
}

const TxnModel::Record* TxnModel::Key::CommitOf(uint64_t start) const {
  for (const auto& [commit, record] : records) {
    if (record.start == start && record.type != kvrpcpb::Rollback) return &record;
  }
  return nullptr;
}

bool TxnModel::Key::IsRolledBack(uint64_t start) const {
  const auto found = records.find(start);
  return found != records.end() && (found->second.type == kvrpcpb::Rollback || found->second.overlapped_rollback);
}

bool TxnModel::Key::Exists() const {
  const Record* change = ChangeAt(UINT64_MAX);
  return change != nullptr && change->type == kvrpcpb::Put;
}

void TxnModel::Key::RecordRollback(uint64_t start) {
  Record& record = records.try_emplace(start, Record{.start = start, .commit = start}).first->second;
  record.overlapped_rollback = record.type != kvrpcpb::Rollback;
}

Status TxnModel::CheckKey(const Bytes& key) {
  return RejectUnless(!key.empty() && key.size() <= kTxnKeyBytesMax);
}

Result<std::vector<Bytes>> TxnModel::CheckKeys(const Keys& keys) {
  if (keys.empty()) return ModelRejects();
  std::vector<Bytes> distinct;
  for (const Bytes& key : keys) {
    ORRERY_RETURN_IF_ERROR(CheckKey(key));
    if (std::ranges::find(distinct, key) == distinct.end()) distinct.push_back(key);
  }
  return distinct;
}

Status TxnModel::CheckIssued(uint64_t timestamp) {
  return RejectUnless(timestamp < kUnissuedTimestamp || timestamp == UINT64_MAX);
}

Status TxnModel::CheckBelowMaximum(uint64_t timestamp) {
  return RejectUnless(timestamp < kUnissuedTimestamp);
}

Status TxnModel::CheckStart(uint64_t start) {
  return RejectUnless(start != 0 && start < kUnissuedTimestamp);
}

Result<std::vector<Bytes>> TxnModel::KeysIn(const Bytes& begin, const Bytes& end) const {
  if (!end.empty() && end < begin) return ModelRejects();
  std::vector<Bytes> keys;
  for (const auto& [key, state] : keys_) {
    if (key >= begin && (end.empty() || key < end)) keys.push_back(key);
  }
  return keys;
}

kvrpcpb::KeyError TxnModel::Locked(const Bytes& key, const Lock& lock) {
  kvrpcpb::KeyError error;
  *error.mutable_locked() = lock.Info(key);
  return error;
}

kvrpcpb::KeyError TxnModel::Conflict(const Bytes& key, uint64_t start, const Record& with,
                                     kvrpcpb::WriteConflict::Reason reason) {
  kvrpcpb::KeyError error;
  error.set_retryable(kAnyRetryableText);
  kvrpcpb::WriteConflict& conflict = *error.mutable_conflict();
  conflict.set_key(key);
  conflict.set_start_ts(start);
  conflict.set_conflict_ts(with.start);
  conflict.set_conflict_commit_ts(with.commit);
  conflict.set_reason(reason);
  return error;
}

kvrpcpb::KeyError TxnModel::SelfRolledBack(const Bytes& key, uint64_t start) {
  return Conflict(key, start, {.start = start, .commit = start}, kvrpcpb::WriteConflict::SelfRolledBack);
}

kvrpcpb::KeyError TxnModel::AlreadyExists(const Bytes& key) {
  kvrpcpb::KeyError error;
  error.mutable_already_exist()->set_key(key);
  return error;
}

kvrpcpb::KeyError TxnModel::LockNotFound(const Bytes& key) {
  kvrpcpb::KeyError error;
  error.set_retryable(kAnyRetryableText);
  error.mutable_txn_lock_not_found()->set_key(key);
  return error;
}

kvrpcpb::KeyError TxnModel::PrimaryMismatch(const Bytes& key, const Lock& lock) {
  kvrpcpb::KeyError error;
  *error.mutable_primary_mismatch()->mutable_lock_info() = lock.Info(key);
  return error;
}

}  // namespace orrery
