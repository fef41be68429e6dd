#include "workloads/txn/foreign_workload.h"

#include <algorithm>

#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr OperationKind kForeignMix[] = {
    OperationKind::kPut,         OperationKind::kPut,           OperationKind::kPut,         OperationKind::kPut,
    OperationKind::kReadReplica, OperationKind::kReadReplica,   OperationKind::kReadReplica, OperationKind::kReadLatest,
    OperationKind::kReadLatest,  OperationKind::kReadCommitted, OperationKind::kAssert,      OperationKind::kCleanUp,
    OperationKind::kResolve,     OperationKind::kDelete,        OperationKind::kClaim};
constexpr Duration kForeignLockTtl = seconds(1);
constexpr uint64_t kStalenessMaxMs = 1000;

/// `now` zero forces the rollback.
Result<kvrpcpb::CleanupResponse> SendCleanup(ProtocolClient& protocol, const ProtocolTransaction& txn, Timestamp now) {
  kvrpcpb::CleanupRequest request;
  request.set_key(txn.primary());
  request.set_start_version(txn.start.value());
  request.set_current_ts(now.value());
  return protocol.Send<kvrpcpb::CleanupResponse>(StoreMethod::kKvCleanup, txn.primary(), request);
}

Result<kvrpcpb::MvccInfo> InspectKey(ProtocolClient& protocol, const Bytes& key) {
  const ManualTransaction observer{.regions = protocol.client().transactions->regions(),
                                   .keyspace = protocol.keyspace()};
  return observer.Inspect(key, protocol.deadline());
}

/// Commits `keys` in two phases, unknown to the ledger.
Status Fill(ProtocolClient& protocol, const std::vector<Bytes>& keys, const Bytes& value) {
  ProtocolTransaction txn{.lock_ttl = kForeignLockTtl};
  for (const Bytes& key : keys) {
    txn.mutations[key].set_key(key);
    txn.mutations[key].set_value(value);
  }
  ORRERY_ASSIGN_OR_RETURN(txn.start, protocol.Now());
  ORRERY_RETURN_IF_ERROR(protocol.Prewrite(txn));
  ORRERY_RETURN_IF_ERROR(protocol.CommitPrimary(txn));
  return protocol.Unlock(txn);
}

}  // namespace

Operation ForeignWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kForeignMix, random);
}

Status ForeignWorkload::Perform(Step& step) {
  ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
  switch (step.operation.kind) {
    case OperationKind::kPut: return Write(protocol, step, SharedKeys(step, 1 + step.draw.Below(3)));
    case OperationKind::kReadReplica: return ReadReplica(protocol, step);
    case OperationKind::kReadLatest: return ReadLatest(protocol, step);
    case OperationKind::kReadCommitted: return ReadCommitted(protocol, step);
    case OperationKind::kAssert: return Assert(protocol, step);
    case OperationKind::kCleanUp: return CleanUp(protocol, step);
    case OperationKind::kResolve: return ResolveTwo(protocol, step);
    case OperationKind::kDelete: return DeleteRange(protocol, step);
    case OperationKind::kClaim: return LockFairly(protocol, step);
    default: ORRERY_UNREACHABLE(OperationKindName(step.operation.kind));
  }
}

Status ForeignWorkload::ReadReplica(ProtocolClient& protocol, Step& step) {
  ProtocolRead how{.shape = DrawShape(step.draw)};
  how.replica = step.draw.NextU64();
  how.stale = step.draw.Chance(0.3);
  const uint64_t age_ms = step.draw.Below(kStalenessMaxMs);
  const auto choose = [&](Timestamp now) { return how.stale ? MakeTimestamp(PhysicalMs(now) - age_ms, 0) : now; };
  ORRERY_RETURN_IF_ERROR(Read(protocol, SharedKeys(step, 8), how, choose).status());
  if (how.stale) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.stale_read");
  } else {
    ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.replica_read");
  }
  return Status::Ok();
}

Status ForeignWorkload::ReadLatest(ProtocolClient& protocol, Step& step) {
  const auto greatest = [](Timestamp) { return Timestamp(UINT64_MAX); };
  ORRERY_RETURN_IF_ERROR(Read(protocol, SharedKeys(step, 3), {.shape = ProtocolRead::Shape::kGet}, greatest).status());
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.latest_read");
  return Status::Ok();
}

Status ForeignWorkload::ReadCommitted(ProtocolClient& protocol, Step& step) {
  const ProtocolRead how{.shape = DrawShape(step.draw), .read_committed = true};
  ORRERY_RETURN_IF_ERROR(ReadNow(protocol, SharedKeys(step, 8), how).status());
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.read_committed");
  return Status::Ok();
}

/// Without a write conflict, the key is at the prewrite what it was at the start.
Status ForeignWorkload::Assert(ProtocolClient& protocol, Step& step) {
  const std::vector<Bytes> keys = SharedKeys(step, 2);
  ORRERY_ASSIGN_OR_RETURN(Tracked tracked, Begin(protocol, step, keys, kForeignLockTtl));
  ProtocolTransaction& txn = tracked.txn;
  const Result<ProtocolClient::Rows> rows = Read(protocol, keys, {}, [&](Timestamp) { return txn.start; });
  if (!rows.ok()) return End(tracked, rows.status());
  const Bytes& key = keys[step.draw.Below(keys.size())];
  const bool truthful = step.draw.Chance(0.5);
  txn.mutations[key].set_assertion(rows->contains(key) == truthful ? kvrpcpb::Exist : kvrpcpb::NotExist);
  const Status prewritten = protocol.Prewrite(txn);
  if (prewritten.ok() && !truthful) {
    return Violation("transaction " + ToString(txn.start) + " passed a false assertion about " + Printable(key));
  }
  // A true assertion that fails is left to the audit: only collected versions excuse it.
  if (!txn.assertion_failed || truthful) return Conclude(protocol, tracked, prewritten);
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.assertion_failed");
  return Conclude(protocol, tracked, Status(StatusCode::kCancelled, "the assertion is false"));
}

Status ForeignWorkload::ForceCleanUp(ProtocolClient& protocol, Tracked& tracked) {
  ProtocolTransaction& txn = tracked.txn;
  const Result<kvrpcpb::CleanupResponse> cleaned = SendCleanup(protocol, txn, Timestamp());
  if (!cleaned.ok()) return End(tracked, cleaned.status());
  if (cleaned->has_error() || cleaned->commit_version() != 0) {
    return Violation("Cleanup of the open transaction " + ToString(txn.start) + ": " + cleaned->ShortDebugString());
  }
  if (protocol.CommitPrimary(txn).ok()) return Violation("transaction " + ToString(txn.start) + " survived Cleanup");
  ORRERY_PROBE(protocol.client().runtime.probes, "workload.foreign.cleanup_rolled_back");
  txn.may_commit = false;
  return Conclude(protocol, tracked, Status(StatusCode::kCancelled, "Cleanup was forced"));
}

Status ForeignWorkload::CleanUp(ProtocolClient& protocol, Step& step) {
  ORRERY_ASSIGN_OR_RETURN(Tracked tracked, Begin(protocol, step, SharedKeys(step, 2), kForeignLockTtl));
  ProtocolTransaction& txn = tracked.txn;
  if (const Status prewritten = protocol.Prewrite(txn); !prewritten.ok())
    return Conclude(protocol, tracked, prewritten);
  if (step.draw.Chance(0.4)) return ForceCleanUp(protocol, tracked);
  // If this rolls it back before its TTL has passed, the commit fails and the audit finds no cause.
  const Result<Timestamp> now = protocol.Now();
  const Status asked = now.ok() ? SendCleanup(protocol, txn, *now).status() : now.status();
  ORRERY_RETURN_IF_ERROR(Conclude(protocol, tracked, asked));
  ORRERY_ASSIGN_OR_RETURN(const kvrpcpb::CleanupResponse late, SendCleanup(protocol, txn, Timestamp()));
  if (late.commit_version() != txn.commit.value()) {
    return Violation("Cleanup of transaction " + ToString(txn.start) + ", which committed at " + ToString(txn.commit) +
                     ": " + late.ShortDebugString());
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.cleanup_found_commit");
  return Status::Ok();
}

/// The first transaction commits its primary; the second does, too, or gives up. One request resolves the rest.
Status ForeignWorkload::ResolveTwo(ProtocolClient& protocol, Step& step) {
  const std::vector<Bytes> keys = {PrivateKey(step, 0), PrivateKey(step, 1), PrivateKey(step, 2), PrivateKey(step, 3)};
  kvrpcpb::ResolveLockRequest request;
  for (size_t i = 0; i < 2; ++i) {
    ORRERY_ASSIGN_OR_RETURN(Tracked tracked, Begin(protocol, step, {keys[i], keys[i + 2]}, kForeignLockTtl));
    if (const Status prewritten = protocol.Prewrite(tracked.txn); !prewritten.ok()) return End(tracked, prewritten);
    if (i == 0 || step.draw.Chance(0.5)) {
      ORRERY_RETURN_IF_ERROR(End(tracked, protocol.CommitPrimary(tracked.txn)));
    } else {
      End(tracked, Status(StatusCode::kCancelled, "it gives up")).IgnoreError();
    }
    kvrpcpb::TxnInfo& outcome = *request.add_txn_infos();
    outcome.set_txn(tracked.txn.start.value());
    outcome.set_status(tracked.txn.commit.value());
  }
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          protocol.Send<kvrpcpb::ResolveLockResponse>(StoreMethod::kKvResolveLock, keys[2], request));
  ORRERY_ASSIGN_OR_RETURN(const kvrpcpb::MvccInfo secondary, InspectKey(protocol, keys[2]));
  if (response.has_error() || secondary.has_lock()) {
    return Violation("a batched ResolveLock left " + Printable(keys[2]) + " locked: " + response.ShortDebugString());
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.batch_resolved");
  return ReadNow(protocol, keys).status();
}

/// The range is used once, because a late copy of the deletion would remove whatever is written there later.
Status ForeignWorkload::LockFairly(ProtocolClient& protocol, Step& step) {
  const Bytes key = PrivateKey(step, 0);
  const Bytes value = MakeValue(step.number(), options().value_bytes);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, protocol.Now());
  ORRERY_RETURN_IF_ERROR(Fill(protocol, {key}, value));
  kvrpcpb::PessimisticLockRequest lock;
  kvrpcpb::Mutation& mutation = *lock.add_mutations();
  mutation.set_op(kvrpcpb::PessimisticLock);
  mutation.set_key(key);
  lock.set_primary_lock(key);
  lock.set_start_version(start.value());
  lock.set_for_update_ts(start.value());
  lock.set_lock_ttl(static_cast<uint64_t>(kForeignLockTtl / milliseconds(1)));
  lock.set_return_values(true);
  lock.set_wake_up_mode(kvrpcpb::WakeUpModeForceLock);
  ORRERY_ASSIGN_OR_RETURN(const auto locked,
                          protocol.Send<kvrpcpb::PessimisticLockResponse>(StoreMethod::kKvPessimisticLock, key, lock));
  if (locked.results_size() != 1) return Violation("a fair lock has no result: " + locked.ShortDebugString());
  const kvrpcpb::PessimisticLockKeyResult& result = locked.results(0);
  if (!locked.errors().empty() && result.type() == kvrpcpb::LockResultFailed) {
    const KeyFailure refusal = FailureOf(locked.errors(0));
    // Nobody else uses the key, so only the safe point can refuse the lock.
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, protocol.Now());
    const bool overtaken = milliseconds(PhysicalMs(now) - PhysicalMs(start)) >= step.client.retention;
    return overtaken ? refusal.status : Violation("a fair lock was refused: " + locked.ShortDebugString());
  }
  if (result.type() != kvrpcpb::LockResultLockedWithConflict || result.locked_with_conflict_ts() <= start.value() ||
      result.value() != value) {
    return Violation("a fair lock of " + Printable(key) + " hides the write since " + ToString(start) + ": " +
                     result.ShortDebugString());
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.locked_fairly");
  kvrpcpb::PessimisticRollbackRequest unlock;
  unlock.add_keys(key);
  unlock.set_start_version(start.value());
  unlock.set_for_update_ts(result.locked_with_conflict_ts());
  return protocol.Send<kvrpcpb::PessimisticRollbackResponse>(StoreMethod::kKvPessimisticRollback, key, unlock).status();
}

Status ForeignWorkload::DeleteRange(ProtocolClient& protocol, Step& step) {
  const std::vector<Bytes> beside = {PrivateKey(step, 0), PrivateKey(step, 3)};
  const std::vector<Bytes> inside = {PrivateKey(step, 1), PrivateKey(step, 2)};
  ORRERY_RETURN_IF_ERROR(Write(protocol, step, beside));
  ORRERY_RETURN_IF_ERROR(Fill(protocol, inside, MakeValue(step.number(), options().value_bytes)));
  RegionCaller& regions = step.client.transactions->regions();
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes>) -> Status {
    kvrpcpb::DeleteRangeRequest request;
    request.set_start_key(inside.front());
    request.set_end_key(beside.back());
    kvrpcpb::DeleteRangeResponse response;
    ORRERY_RETURN_IF_ERROR(regions.Ask(route, StoreMethod::kKvDeleteRange, request, response, step.deadline));
    return response.error().empty() ? Status::Ok() : Violation("KvDeleteRange was refused: " + response.error());
  };
  ORRERY_RETURN_IF_ERROR(regions.ForEachRegion(inside, ask, step.deadline));
  for (const Bytes& key : inside) {
    ORRERY_ASSIGN_OR_RETURN(const kvrpcpb::MvccInfo left, InspectKey(protocol, key));
    // A late copy of the prewrite may have locked the key again, and may have been rolled back.
    const auto is_put = [](const kvrpcpb::MvccWrite& write) { return write.type() == kvrpcpb::Put; };
    if (std::any_of(left.writes().begin(), left.writes().end(), is_put) ||
        (!left.has_lock() && left.values_size() > 0)) {
      return Violation("KvDeleteRange left a version of " + Printable(key));
    }
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.foreign.range_deleted");
  return ReadNow(protocol, beside).status();
}

}  // namespace orrery
