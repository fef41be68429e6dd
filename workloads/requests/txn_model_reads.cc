// The methods of TxnModel that change no data.

#include <algorithm>

#include "workloads/requests/txn_model.h"

namespace orrery {
namespace {

/// Longer values are stored apart from their lock or commit record.
constexpr size_t kInlineValueBytesMax = 255;

void CutValue(uint32_t head_bytes, kvrpcpb::KvPair& pair) {
  if (head_bytes != 0 && pair.value().size() > head_bytes) pair.mutable_value()->resize(head_bytes);
}

}  // namespace

Status TxnModel::CheckRead(const kvrpcpb::Context& context, uint64_t at) {
  ORRERY_RETURN_IF_ERROR(CheckIssued(at));
  return RejectUnless(context.isolation_level() == kvrpcpb::SI || context.isolation_level() == kvrpcpb::RC);
}

std::optional<kvrpcpb::KvPair> TxnModel::Read(const Bytes& key, const kvrpcpb::Context& context, uint64_t at,
                                              bool need_commit_ts) {
  Key& state = keys_[key];
  if (at != UINT64_MAX) state.newest_read = std::max(state.newest_read, at);
  kvrpcpb::KvPair pair;
  pair.set_key(key);
  if (const std::optional<Lock>& lock = state.lock; lock && context.isolation_level() == kvrpcpb::SI) {
    const auto lists_it = [&lock](const auto& starts) { return std::ranges::count(starts, lock->start) > 0; };
    const bool may_commit_before = (lock->type == kvrpcpb::Put || lock->type == kvrpcpb::Del) && lock->start <= at &&
                                   lock->min_commit <= at && !lists_it(context.resolved_locks());
    if (may_commit_before && !need_commit_ts && lists_it(context.committed_locks())) {
      pair.set_value(lock->value);
      return lock->type == kvrpcpb::Put ? std::optional(pair) : std::nullopt;
    }
    // While its primary is locked, a two-phase transaction has not committed.
    const bool known_open = at == UINT64_MAX && lock->primary == key && !lock->async_commit;
    if (may_commit_before && !known_open) {
      *pair.mutable_error() = Locked(key, *lock);
      return pair;
    }
  }
  const Record* change = state.ChangeAt(at);
  if (change == nullptr || change->type == kvrpcpb::Del) return std::nullopt;
  pair.set_value(change->value);
  if (need_commit_ts) pair.set_commit_ts(change->commit);
  return pair;
}

Status TxnModel::Get(const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckKey(request.key()));
  ORRERY_RETURN_IF_ERROR(CheckRead(request.context(), request.version()));
  const auto pair = Read(request.key(), request.context(), request.version(), request.need_commit_ts());
  response.set_not_found(!pair);
  if (!pair) return Status::Ok();
  if (pair->has_error()) *response.mutable_error() = pair->error();
  response.set_value(pair->value());
  response.set_commit_ts(pair->commit_ts());
  return Status::Ok();
}

/// If not all values fit into `whole_bytes`, the store chooses which of them stay whole.
Status TxnModel::BatchGet(const kvrpcpb::BatchGetRequest& request, const kvrpcpb::BatchGetResponse& seen,
                          kvrpcpb::BatchGetResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, CheckKeys(request.keys()));
  ORRERY_RETURN_IF_ERROR(CheckRead(request.context(), request.version()));
  size_t total = 0;
  for (const Bytes& key : keys) {
    const auto pair = Read(key, request.context(), request.version(), request.need_commit_ts());
    if (!pair) continue;
    *response.add_pairs() = *pair;
    total += pair->value().size();
  }
  size_t budget = request.whole_bytes();
  for (int i = 0; total > request.whole_bytes() && i < response.pairs_size(); ++i) {
    const size_t size = response.pairs(i).value().size();
    const bool seen_whole = i < seen.pairs_size() && seen.pairs(i).value().size() == size;
    if (size > request.head_bytes() && seen_whole && size <= budget) {
      budget -= size;
    } else {
      CutValue(request.head_bytes(), *response.mutable_pairs(i));
    }
  }
  return Status::Ok();
}

Status TxnModel::Scan(const kvrpcpb::ScanRequest& request, kvrpcpb::ScanResponse& response) {
  ORRERY_RETURN_IF_ERROR(CheckRead(request.context(), request.version()));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> keys, request.reverse() ? KeysIn(request.end_key(), request.start_key())
                                                                     : KeysIn(request.start_key(), request.end_key()));
  if (request.reverse()) std::reverse(keys.begin(), keys.end());
  for (const Bytes& key : keys) {
    if (static_cast<uint32_t>(response.pairs_size()) == request.limit()) break;
    std::optional<kvrpcpb::KvPair> pair = Read(key, request.context(), request.version(), false);
    if (!pair) continue;
    if (request.key_only()) pair->clear_value();
    CutValue(request.head_bytes(), *pair);
    *response.add_pairs() = *pair;
  }
  return Status::Ok();
}

Status TxnModel::ScanLock(const kvrpcpb::ScanLockRequest& request, kvrpcpb::ScanLockResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Bytes> keys, KeysIn(request.start_key(), request.end_key()));
  for (const Bytes& key : keys) {
    if (request.limit() != 0 && static_cast<uint32_t>(response.locks_size()) == request.limit()) break;
    const std::optional<Lock>& lock = keys_[key].lock;
    if (lock && lock->start <= request.max_version()) *response.add_locks() = lock->Info(key);
  }
  return CheckIssued(request.max_version());
}

kvrpcpb::MvccInfo TxnModel::Describe(const Bytes& key) {
  const Key& state = keys_[key];
  kvrpcpb::MvccInfo info;
  std::map<uint64_t, Bytes, std::greater<>> long_values;
  const auto describe = [&long_values](const auto& stored, auto& told) {
    told.set_type(stored.type);
    told.set_start_ts(stored.start);
    if (stored.value.size() > kInlineValueBytesMax) {
      long_values[stored.start] = stored.value;
    } else {
      told.set_short_value(stored.value);
    }
  };
  if (state.lock) {
    kvrpcpb::MvccLock& lock = *info.mutable_lock();
    describe(*state.lock, lock);
    lock.set_primary(state.lock->primary);
    lock.set_ttl(state.lock->ttl_ms);
    lock.set_for_update_ts(state.lock->for_update);
    lock.set_txn_size(state.lock->txn_size);
    lock.set_use_async_commit(state.lock->async_commit);
    for (const Bytes& secondary : state.lock->secondaries) lock.add_secondaries(secondary);
  }
  for (const auto& [commit, record] : state.records) {
    kvrpcpb::MvccWrite& write = *info.add_writes();
    describe(record, write);
    write.set_commit_ts(commit);
    write.set_has_overlapped_rollback(record.overlapped_rollback);
  }
  for (const auto& [start, value] : long_values) {
    kvrpcpb::MvccValue& told = *info.add_values();
    told.set_start_ts(start);
    told.set_value(value);
  }
  return info;
}

Status TxnModel::GetByKey(const kvrpcpb::MvccGetByKeyRequest& request, kvrpcpb::MvccGetByKeyResponse& response) {
  *response.mutable_info() = Describe(request.key());
  return CheckKey(request.key());
}

/// The first key that the transaction has locked, or else the first that has a record of it.
Status TxnModel::GetByStart(const kvrpcpb::MvccGetByStartTsRequest& request,
                            kvrpcpb::MvccGetByStartTsResponse& response) {
  const uint64_t start = request.start_ts();
  auto found = std::ranges::find_if(keys_, [start](const auto& key) { return key.second.IsLockedBy(start); });
  if (found == keys_.end()) {
    const auto is_its = [start](const auto& record) { return record.second.start == start; };
    found =
        std::ranges::find_if(keys_, [&](const auto& key) { return std::ranges::any_of(key.second.records, is_its); });
  }
  if (found == keys_.end()) return Status::Ok();
  response.set_key(found->first);
  *response.mutable_info() = Describe(found->first);
  return Status::Ok();
}

}  // namespace orrery
