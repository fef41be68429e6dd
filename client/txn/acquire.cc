#include <algorithm>

#include "client/pd_client.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"

// How a pessimistic transaction comes by its locks.

namespace orrery {
namespace {

/// How long a request may wait in the store's queue, so that the store answers while somebody still listens.
Duration QueueTime(Instant now, Deadline deadline, Duration patience) {
  return std::clamp<Duration>((deadline.at() - now) / 2, milliseconds(1), patience / 2);
}

}  // namespace

/// `locks` are those that were in the way the last time, if their owners were alive. Only then it waits in the store's
/// queue: that somebody is dead has to be found out first.
Status Transaction::AskForLocks(const RegionCaller::Route& route, std::span<const Bytes> keys, bool must_be_absent,
                                Timestamp for_update, std::vector<kvrpcpb::LockInfo>& locks, Deadline deadline) {
  kvrpcpb::PessimisticLockRequest request;
  for (const Bytes& key : keys) {
    kvrpcpb::Mutation& mutation = *request.add_mutations();
    mutation.set_op(kvrpcpb::PessimisticLock);
    mutation.set_key(key);
    if (must_be_absent) mutation.set_assertion(kvrpcpb::NotExist);
  }
  asked_for_.insert(keys.begin(), keys.end());
  const Instant now = parts_.runtime.clock.Now();
  const Duration life = now - began_ + options_.lock_life;
  request.set_primary_lock(primary_);
  request.set_start_version(start().value());
  request.set_for_update_ts(for_update.value());
  request.set_min_commit_ts(for_update.value() + 1);
  request.set_lock_ttl(static_cast<uint64_t>(life / milliseconds(1)));
  request.set_is_first_lock(locked_.empty());
  request.set_return_values(!reserves_);
  // A stream of commits must not overtake it for ever.
  if (reserves_) request.set_wake_up_mode(kvrpcpb::WakeUpModeForceLock);
  const Duration patience = QueueTime(now, deadline, parts_.regions.patience());
  request.set_wait_timeout(locks.empty() ? -1 : std::max<int64_t>(1, patience / milliseconds(1)));
  locks.clear();
  kvrpcpb::PessimisticLockResponse response;
  ORRERY_RETURN_IF_ERROR(parts_.regions.Ask(route, StoreMethod::kKvPessimisticLock, request, response, deadline));
  for (const kvrpcpb::KeyError& error : response.errors()) {
    if (error.has_locked()) {
      locks.push_back(error.locked());
      continue;
    }
    const KeyFailure failure = FailureOf(error);
    failure_ = failure.failure;
    broken_ |= failure_ == TransactionFailure::kDeadlock || failure_ == TransactionFailure::kRolledBack;
    return failure.status;
  }
  if (!locks.empty()) return Status(StatusCode::kBusy, "key " + Printable(locks.front().key()) + " is locked");
  if (reserves_) {
    for (const Bytes& key : keys) locked_[key].for_update = for_update;
    return Status::Ok();
  }
  if (static_cast<size_t>(response.values_size()) != keys.size() ||
      response.not_founds_size() != response.values_size()) {
    return Status(StatusCode::kCorruption, "a store locked keys and did not tell their values");
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    const int at = static_cast<int>(i);
    LockedKey& locked = locked_[keys[i]];
    locked.for_update = for_update;
    locked.value = response.not_founds(at) ? std::nullopt : std::optional<Bytes>(response.values(at));
  }
  return Status::Ok();
}

Status Transaction::AcquireInRegion(const RegionCaller::Route& route, std::span<const Bytes> keys, bool must_be_absent,
                                    Deadline deadline) {
  Status blocked;
  // Who waits for a lock until his time is over does not want to hear who was asked last.
  const auto explain = [&](const Status& status) {
    return status.code() == StatusCode::kTimeout && !blocked.ok() ? blocked : status;
  };
  std::vector<kvrpcpb::LockInfo> locks;
  return explain(parts_.regions.Retry(deadline, [&]() -> NextTry {
    // A lock tells the newest value: whatever was committed up to now is no conflict.
    ORRERY_ASSIGN_OR_RETURN(const Timestamp for_update, parts_.pd.GetTimestamp(deadline));
    const bool waits = !locks.empty();
    const Instant asked_at = parts_.runtime.clock.Now();
    const Status asked = AskForLocks(route, keys, must_be_absent, for_update, locks, deadline);
    // A deadlock is found only while all its members are queued, so only a wait that ended early calls for a pause.
    const bool ended_early =
        waits && parts_.runtime.clock.Now() - asked_at < QueueTime(asked_at, deadline, parts_.regions.patience()) / 2;
    const bool overtaken = failure_ == TransactionFailure::kConflict;
    if (overtaken) {
      ORRERY_PROBE(parts_.runtime.probes, "client.txn.lock_asked_again");
      failure_ = TransactionFailure::kNone;
    } else if (asked.code() != StatusCode::kBusy) {
      return asked;
    }
    if (!locks.empty()) blocked = StayedLocked(locks.front());
    const Status late(StatusCode::kTimeout, "no lock before the deadline; " + std::string(asked.message()));
    if (deadline.PassedAt(parts_.runtime.clock.Now())) return late;
    ORRERY_ASSIGN_OR_RETURN(const bool clear, parts_.resolver.ClearForWrite(locks, deadline));
    if (clear) {
      blocked = Status();
      locks.clear();
    }
    return (!clear && ended_early) || overtaken ? NextTry::Later(late) : NextTry::Now(late);
  }));
}

Status Transaction::Acquire(const std::vector<Bytes>& keys, bool must_be_absent, Deadline deadline) {
  if (broken_) return Status(StatusCode::kConflict, "the transaction has lost its locks: roll it back");
  std::vector<Bytes> wanted;
  wanted.reserve(keys.size());
  for (const Bytes& key : keys) {
    YieldAfterWork(WorkOfBytes(key.size()));
    if (!locked_.contains(key)) wanted.push_back(key);
  }
  if (wanted.empty()) return Status::Ok();
  failure_ = TransactionFailure::kNone;
  SortInSlices(wanted);
  wanted.erase(std::unique(wanted.begin(), wanted.end()), wanted.end());
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes> piece) {
    Status acquired = AcquireInRegion(route, piece, must_be_absent, deadline);
    // Even the first keys may take several requests, and the next one may wait for longer than the primary's life.
    if (!keeper_.running() && locked_.contains(primary_)) StartKeeper(primary_);
    return acquired;
  };
  // Others need not wait until the caller has rolled back what cannot go on.
  const auto end = [&](const Status& status) {
    if (!broken_) return status;
    keeper_.Reset();
    const std::vector<Bytes> maybe_locked(asked_for_.begin(), asked_for_.end());
    RollBack(parts_.regions, start(), maybe_locked, deadline).IgnoreError();  // Locks that are left expire.
    return status;
  };
  const bool first = locked_.empty();
  if (first) {
    // The primary comes first: the other locks name it.
    primary_ = wanted.front();
    ORRERY_ASSIGN_OR_RETURN(const RegionCaller::Route route,
                            parts_.regions.Locate(PlaceOf(primary_, parts_.regions.keyspace()), deadline));
    const auto beside = [&](const Bytes& key) {
      return route->region.Contains(TxnRow(key, parts_.regions.keyspace()));
    };
    const auto most = static_cast<ptrdiff_t>(std::min(wanted.size(), RegionCaller::kRequestKeysMax));
    const auto others = std::stable_partition(wanted.begin(), wanted.begin() + most, beside);
    const std::vector<Bytes> together(wanted.begin(), others);
    const Status locked = parts_.regions.ForEachRegion(together, ask, deadline);
    if (!locked.ok()) {
      // Some lock may name this primary, and whoever asks there finds nothing.
      broken_ |= !locked_.contains(primary_) && (!locked_.empty() || failure_ == TransactionFailure::kNone);
      return end(locked);
    }
    ORRERY_ASSERT(locked_.contains(primary_) && keeper_.running());
    wanted.erase(wanted.begin(), others);
  }
  return end(parts_.regions.ForEachRegion(std::move(wanted), ask, deadline));
}

Status Transaction::Reserve(const std::vector<Bytes>& keys, Deadline deadline, const Deadline* wanted_until) {
  ORRERY_ASSERT(!options_.pessimistic && !reserves_ && buffer_.writes().empty());
  for (const Bytes& key : keys) ORRERY_RETURN_IF_ERROR(CheckWrite(key, ""));
  reserves_ = true;
  reserved_until_ = wanted_until;
  ORRERY_RETURN_IF_ERROR(Acquire(keys, false, deadline));
  ClearInSlices(locked_);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, parts_.pd.GetTimestamp(deadline));
  snapshot_.MoveTo(now);
  return Status::Ok();
}

}  // namespace orrery
