#include "client/transaction.h"

#include <algorithm>

#include "api/keys/txn_value.h"
#include "client/pd_client.h"
#include "client/txn/lock_life.h"
#include "runtime/base/check_range.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/cancelled.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr size_t kBehindMax = 1000;

/// The buffer's writes of a key range, over what the snapshot has there. Only the first range.limit pairs in the order
/// of the scan are valid afterwards.
void MergeWrites(const WriteBuffer::Map& writes, const TxnRange& range, std::map<Bytes, Bytes>& pairs) {
  if (range.end && *range.end <= range.begin) return;
  auto low = writes.lower_bound(range.begin);
  auto high = range.end ? writes.lower_bound(*range.end) : writes.end();
  for (uint32_t puts = 0; low != high && puts < range.limit;) {
    const auto write = range.reverse ? --high : low++;
    YieldAfterWork(WorkOfBytes(write->second.value.size()));
    if (write->second.kind == BufferedWrite::Kind::kErase) pairs.erase(write->first);
    if (write->second.kind != BufferedWrite::Kind::kPut) continue;
    pairs[write->first] = write->second.value;
    ++puts;
  }
}

kvrpcpb::Mutation MutationOf(const Bytes& key, const BufferedWrite& write) {
  kvrpcpb::Mutation mutation;
  mutation.set_key(key);
  switch (write.kind) {
    case BufferedWrite::Kind::kPut:
      mutation.set_op(write.insert ? kvrpcpb::Insert : kvrpcpb::Put);
      mutation.set_value(write.value);
      break;
    case BufferedWrite::Kind::kErase: mutation.set_op(kvrpcpb::Del); break;
    case BufferedWrite::Kind::kLock: mutation.set_op(kvrpcpb::Lock); break;
    case BufferedWrite::Kind::kMustNotExist: mutation.set_op(kvrpcpb::CheckNotExists); break;
  }
  return mutation;
}

}  // namespace

Status TransactionOptions::Validate() const {
  return CheckRange<int64_t>("lock_life", lock_life.count(), Duration(milliseconds(100)).count(),
                             Duration(seconds(60)).count(), " ns");
}

Transaction::Transaction(TransactionParts& parts, const TransactionOptions& options, Timestamp start)
    : parts_(parts),
      options_(options),
      start_(start),
      snapshot_(parts.regions, parts.resolver, start),
      began_(parts.runtime.clock.Now()) {
  ORRERY_ASSERT(start.value() != 0);
}

Transaction::~Transaction() {
  if (open_) RollBackBehind(parts_, start(), End());
}

std::vector<Bytes> Transaction::End() {
  ORRERY_ASSERT(open_);
  open_ = false;
  keeper_.Reset();
  return std::vector<Bytes>(asked_for_.begin(), asked_for_.end());
}

void Transaction::EndAndRelease() {
  std::set<Bytes> asked_for = std::exchange(asked_for_, {});
  End();  // Before any suspension: an open transaction is rolled back if its fiber is cancelled.
  ClearInSlices(asked_for);
  ClearInSlices(locked_);
  buffer_.Release();
}

void Transaction::Abandon() {
  End();
}

Result<std::optional<Bytes>> Transaction::Get(const Bytes& key, Deadline deadline) {
  ORRERY_ASSERT(open_);
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  const BufferedWrite* write = buffer_.Find(key);
  if (write != nullptr && write->kind == BufferedWrite::Kind::kPut) return std::optional(write->value);
  if (write != nullptr && write->kind == BufferedWrite::Kind::kErase) return std::optional<Bytes>();
  const auto locked = locked_.find(key);
  if (locked != locked_.end()) return locked->second.value;
  return snapshot_.Get(key, deadline);
}

Result<std::map<Bytes, Bytes>> Transaction::BatchGet(const std::vector<Bytes>& keys, Deadline deadline) {
  return BatchGetHeads(keys, {}, deadline);
}

Result<std::map<Bytes, Bytes>> Transaction::BatchGetHeads(const std::vector<Bytes>& keys, ValueHeads heads,
                                                          Deadline deadline) {
  ORRERY_ASSERT(open_);
  std::map<Bytes, Bytes> found;
  std::vector<Bytes> unknown;
  unknown.reserve(keys.size());
  for (const Bytes& key : keys) {
    YieldAfterWork(WorkOfBytes(key.size()));
    ORRERY_RETURN_IF_ERROR(ValidateKey(key));
    const BufferedWrite* write = buffer_.Find(key);
    const bool written = write != nullptr && write->kind != BufferedWrite::Kind::kLock;
    if (!written && !locked_.contains(key)) {
      unknown.push_back(key);
      continue;
    }
    ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> value, Get(key, deadline));
    if (value) found[key] = *std::move(value);
  }
  auto read = snapshot_.BatchGetHeads(unknown, heads, deadline);
  ClearInSlices(unknown);
  while (read.ok() && !found.empty()) {
    YieldAfterWork();
    read->insert(found.extract(found.begin()));
  }
  return read;
}

Result<std::vector<KeyValue>> Transaction::Scan(const TxnRange& range, Deadline deadline) {
  return Scan(range, [&](const TxnRange& page) { return snapshot_.Scan(page, deadline); });
}

Result<std::vector<KeyValue>> Transaction::Scan(const TxnRange& range,
                                                FunctionRef<Result<std::vector<KeyValue>>(const TxnRange&)> read) {
  ORRERY_ASSERT(open_);
  std::vector<KeyValue> all;
  TxnRange left = range;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> page, read(left));
    // The page covers the range up to its last key, or all of it.
    TxnRange covered = left;
    const bool more = page.size() >= left.limit;
    if (more && range.reverse) covered.begin = page.back().key;
    if (more && !range.reverse) covered.end = page.back().key + '\0';
    std::map<Bytes, Bytes> pairs;
    for (KeyValue& pair : page) {
      YieldAfterWork();
      pairs[std::move(pair.key)] = std::move(pair.value);
    }
    for (const auto& [key, locked] : locked_) {
      YieldAfterWork();
      if (key < covered.begin || (covered.end && key >= *covered.end)) continue;
      if (locked.value) pairs[key] = *locked.value;
      if (!locked.value) pairs.erase(key);
    }
    MergeWrites(buffer_.writes(), covered, pairs);
    const auto take = [&](const Bytes& key, const Bytes& value) {
      YieldAfterWork(WorkOfBytes(value.size()));
      if (all.size() < range.limit) all.push_back({.key = key, .value = range.keys_only ? Bytes() : value});
    };
    if (range.reverse) {
      for (auto pair = pairs.rbegin(); pair != pairs.rend(); ++pair) take(pair->first, pair->second);
    } else {
      for (const auto& [key, value] : pairs) take(key, value);
    }
    ClearInSlices(pairs);
    if (!more || all.size() >= range.limit) return all;
    if (range.reverse) left.end = covered.begin;
    if (!range.reverse) left.begin = *covered.end;
  }
}

Status Transaction::CheckWrite(const Bytes& key, ByteView value) const {
  ORRERY_ASSERT(open_);
  ORRERY_RETURN_IF_ERROR(ValidateKey(key));
  YieldAfterWork(WorkOfBytes(key.size() + value.size()));
  return ValidateTxnValue(key, value);
}

Status Transaction::Put(const Bytes& key, Bytes value, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(CheckWrite(key, value));
  if (options_.pessimistic) ORRERY_RETURN_IF_ERROR(Acquire({key}, false, deadline));
  buffer_.Put(key, std::move(value));
  return Status::Ok();
}

Status Transaction::Insert(const Bytes& key, Bytes value, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(CheckWrite(key, value));
  const Status exists(StatusCode::kAlreadyExists, "key " + Printable(key) + " is there already");
  const BufferedWrite* write = buffer_.Find(key);
  if (options_.pessimistic && (write == nullptr || write->kind == BufferedWrite::Kind::kLock)) {
    const auto locked = locked_.find(key);
    if (locked != locked_.end() && locked->second.value) {
      failure_ = TransactionFailure::kAlreadyExists;
      return exists;
    }
    ORRERY_RETURN_IF_ERROR(Acquire({key}, true, deadline));
  }
  if (!buffer_.Insert(key, std::move(value))) {
    failure_ = TransactionFailure::kAlreadyExists;
    return exists;
  }
  return Status::Ok();
}

Status Transaction::Erase(const Bytes& key, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(CheckWrite(key, ""));
  if (options_.pessimistic) ORRERY_RETURN_IF_ERROR(Acquire({key}, false, deadline));
  buffer_.Erase(key);
  return Status::Ok();
}

Status Transaction::LockKeys(const std::vector<Bytes>& keys, Deadline deadline) {
  for (const Bytes& key : keys) ORRERY_RETURN_IF_ERROR(CheckWrite(key, ""));
  if (options_.pessimistic) return Acquire(keys, false, deadline);
  for (const Bytes& key : keys) {
    YieldAfterWork();
    buffer_.Lock(key);
  }
  return Status::Ok();
}

Duration LockLifeAtCommit(Duration configured) {
  return TunableDuration("timeout.client.lock_life", configured, milliseconds(20)).Get();
}

CommitPlan Transaction::Plan() const {
  CommitPlan plan{.start = start(),
                  .primary = primary_,
                  .async_commit = options_.async_commit,
                  .one_phase = options_.one_phase,
                  .lock_life = LockLifeAtCommit(options_.lock_life),
                  .began = began_,
                  .frees_space = frees_space_,
                  .reserves = reserves_,
                  .avoids_reservations = avoids_reservations_,
                  .latest = latest_};
  for (const auto& [key, write] : buffer_.writes()) {
    YieldAfterWork(WorkOfBytes(key.size() + write.value.size()));
    kvrpcpb::Mutation mutation = MutationOf(key, write);
    // The lock was given under the condition that the key is absent, and has kept it so.
    const bool locked = locked_.contains(key);
    if (locked && mutation.op() == kvrpcpb::Insert) mutation.set_op(kvrpcpb::Put);
    if (locked && mutation.op() == kvrpcpb::CheckNotExists) mutation.set_op(kvrpcpb::Lock);
    if (plan.primary.empty() && mutation.op() != kvrpcpb::CheckNotExists) plan.primary = key;
    plan.mutations.emplace(key, std::move(mutation));
  }
  const auto add_lock = [&plan](const Bytes& key, Timestamp for_update) {
    YieldAfterWork();
    plan.locked.emplace(key, for_update);
    const auto [mutation, added] = plan.mutations.try_emplace(key);
    if (!added) return;
    mutation->second.set_key(key);
    mutation->second.set_op(kvrpcpb::Lock);
  };
  for (const auto& [key, locked] : locked_) add_lock(key, locked.for_update);
  if (reserves_) {
    for (const Bytes& key : asked_for_) add_lock(key, reads_at());
  }
  if (plan.primary.empty() && !plan.mutations.empty()) plan.primary = plan.mutations.begin()->first;
  return plan;
}

Result<Timestamp> Transaction::Commit(Deadline deadline) {
  ORRERY_ASSERT(open_);
  if (broken_) {
    ORRERY_RETURN_IF_ERROR(Rollback(deadline));
    return Status(StatusCode::kConflict, "the transaction has lost its locks");
  }
  CommitPlan plan = Plan();
  if (plan.mutations.empty()) {
    End();
    return start();
  }
  reserved_until_ = nullptr;
  if (!keeper_.running()) StartKeeper(plan.primary);
  orrery::Commit commit(parts_, std::move(plan));
  Result<Timestamp> outcome = [&] {
    try {
      return commit.Run(deadline);
    } catch (const Cancelled&) {
      Abandon();  // The transaction may be committed already, so the destructor must not roll its keys back.
      commit.ResolveAfterCancellation();
      throw;
    }
  }();
  failure_ = commit.failure();
  EndAndRelease();
  commit.Release();
  return outcome;
}

Status Transaction::Rollback(Deadline deadline) {
  ORRERY_ASSERT(open_);
  std::vector<Bytes> keys;
  keys.reserve(asked_for_.size());
  for (const Bytes& key : asked_for_) {
    YieldAfterWork(WorkOfBytes(key.size()));
    keys.push_back(key);
  }
  EndAndRelease();
  if (keys.empty()) return Status::Ok();
  return RollBack(parts_.regions, start(), std::move(keys), deadline);
}

void Transaction::StartKeeper(const Bytes& primary) {
  keeper_ = parts_.runtime.domain.Spawn({"keep alive", start().value()}, [this, primary] { KeepAlive(primary); });
}

/// A lock lives for so long since the transaction's start. The first beat comes long before it would end.
void Transaction::KeepAlive(const Bytes& primary) {
  const Duration pause = options_.lock_life / 3;
  // lint: allow(retry_loop) It repeats until the transaction ends, and a deadline that has passed may still move.
  while (true) {
    parts_.runtime.scheduler.SleepFor(pause);
    if (reserved_until_ != nullptr && reserved_until_->PassedAt(parts_.runtime.clock.Now())) continue;
    // Legal: a beat may get lost, as may all of them.
    if (parts_.runtime.probes.Buggify("client.txn.beat_lost", 0.7)) continue;
    const Duration life = parts_.runtime.clock.Now() - began_ + options_.lock_life;
    kvrpcpb::TxnHeartBeatRequest request;
    request.set_primary_lock(primary);
    request.set_start_version(start().value());
    request.set_advise_lock_ttl(static_cast<uint64_t>(life / milliseconds(1)));
    kvrpcpb::TxnHeartBeatResponse response;
    const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), options_.lock_life);
    const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes>) {
      return parts_.regions.Ask(route, StoreMethod::kKvTxnHeartBeat, request, response, deadline);
    };
    // Not heard, or not locked yet: the next beat may be in time.
    parts_.regions.ForEachRegion({primary}, ask, deadline).IgnoreError();
  }
}

TransactionClient::TransactionClient(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options)
    : regions_(runtime, rpc, std::move(options)),
      behind_(runtime.domain, "transactions", kBehindMax),
      resolver_(regions_, pd, behind_, regions_.keyspace()),
      parts_{.runtime = runtime, .pd = pd, .regions = regions_, .resolver = resolver_, .behind = behind_} {}

Result<Timestamp> TransactionClient::Now(Deadline deadline) {
  return parts_.pd.GetTimestamp(deadline);
}

Result<Timestamp> TransactionClient::Settle(Timestamp start, const Bytes& key, Deadline deadline) {
  Timestamp commit;
  const auto attempt = [&]() -> NextTry {
    ORRERY_ASSIGN_OR_RETURN(const auto found, SettleKey(regions_, start, key, deadline));
    commit = Timestamp(found.commit_ts());
    if (found.locks().empty()) return Status::Ok();
    const Status resolved = resolver_.ForceResolve({found.locks(0)}, deadline);
    if (resolved.code() != StatusCode::kBusy) ORRERY_RETURN_IF_ERROR(resolved);
    return NextTry::Later(DeadlinePassed(resolved));
  };
  ORRERY_RETURN_IF_ERROR(regions_.Retry(deadline, attempt));
  return commit;
}

Result<std::unique_ptr<Transaction>> TransactionClient::Begin(const TransactionOptions& options, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(options.Validate());
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, Now(deadline));
  return std::make_unique<Transaction>(parts_, options, start);
}

}  // namespace orrery
