#include "client/txn/lock_resolver.h"

#include <algorithm>

#include "api/keys/txn_key.h"
#include "api/keyspace_context.h"
#include "client/pd_client.h"
#include "client/txn/failure.h"
#include "runtime/base/error_site.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr ErrorSite kResolveBehindErrors("error.client.background_resolve", {StatusCode::kBusy});
constexpr TunableSize kFatesMax("size.client.remembered_outcomes", 2048);
/// A transaction of so many locks in one region is resolved there as a whole.
constexpr uint64_t kManyLocks = 16;
constexpr TunableDuration kBehindPatience("timeout.client.background_resolve", seconds(20), milliseconds(1));
/// As the current time, it makes a store treat every lock as expired.
constexpr Timestamp kAfterEveryTtl(UINT64_MAX);
constexpr int kPrimaryHopsMax = 8;

bool HasExpired(uint64_t start, uint64_t ttl_ms, Timestamp now) {
  const uint64_t start_ms = PhysicalMs(Timestamp(start));
  return now == kAfterEveryTtl || (PhysicalMs(now) >= start_ms && PhysicalMs(now) - start_ms >= ttl_ms);
}

bool IsPessimistic(const kvrpcpb::LockInfo& lock) {
  return lock.lock_type() == kvrpcpb::PessimisticLock;
}

/// Whether the request that removes it removes all prewritten locks of its transaction in the region.
bool IsResolvedByRegion(const kvrpcpb::LockInfo& lock) {
  return !IsPessimistic(lock) && lock.txn_size() >= kManyLocks;
}

/// Of the pessimistic locks of one transaction only the one that was taken last: whoever removes it removes all. The
/// other locks as they are.
std::vector<kvrpcpb::LockInfo> WithoutCompanions(const std::vector<kvrpcpb::LockInfo>& locks) {
  std::map<std::pair<uint64_t, Bytes>, size_t> places;  // By transaction and primary.
  std::vector<kvrpcpb::LockInfo> left;
  for (const kvrpcpb::LockInfo& lock : locks) {
    if (IsPessimistic(lock)) {
      const auto [place, first] = places.try_emplace({lock.lock_version(), lock.primary_lock()}, left.size());
      if (!first) {
        kvrpcpb::LockInfo& companion = left[place->second];
        if (lock.lock_for_update_ts() > companion.lock_for_update_ts()) companion = lock;
        continue;
      }
    }
    left.push_back(lock);
  }
  return left;
}

}  // namespace

void KnownLocks::WriteTo(kvrpcpb::Context& context) const {
  context.clear_resolved_locks();
  context.clear_committed_locks();
  for (const uint64_t start : ignored) context.add_resolved_locks(start);
  for (const uint64_t start : committed) context.add_committed_locks(start);
}

template <class Request>
Request LockResolver::NewRequest() const {
  Request request;
  SetKeyspace(keyspace_, *request.mutable_context());
  return request;
}

void LockResolver::Remember(uint64_t start, const Fate& fate) {
  ORRERY_ASSERT(fate.final);
  ORRERY_ASSERT(fate.kind != Fate::Kind::kAlive);
  const auto [known, added] = fates_.emplace(start, fate);
  ORRERY_ASSERT(known->second.kind == fate.kind);  // What is final stays.
  if (!added) return;
  remembered_.push_back(start);
  if (!kFatesMax.ReachedBy(remembered_.size() - 1)) return;
  fates_.erase(remembered_.front());
  remembered_.pop_front();
}

Result<LockResolver::Fate> LockResolver::FateOf(const kvrpcpb::LockInfo& lock, Timestamp reader, Deadline deadline) {
  const auto known = fates_.find(lock.lock_version());
  if (known != fates_.end()) return known->second;
  const Result<Fate> fate = AskPrimary(lock, {.reader = reader}, deadline);
  // Garbage collection has ended the lock since it was seen, as the caller will find when it tries again.
  if (fate.code() == StatusCode::kUnknownOutcome) return Fate{};
  if (fate.ok() && fate->kind != Fate::Kind::kAlive && fate->final) Remember(lock.lock_version(), *fate);
  return fate;
}

Result<LockResolver::Fate> LockResolver::FateByError(const kvrpcpb::KeyError& error, const kvrpcpb::LockInfo& lock,
                                                     bool expired) {
  // The primary has not been locked yet, and may be: prewrites go out side by side.
  if (error.has_txn_not_found()) return Fate{};
  if (error.has_primary_mismatch()) {
    // The transaction gave this lock up for another primary. Only a pessimistic one can be left over like that.
    ORRERY_PROBE(regions_.runtime().probes, "client.txn.primary_mismatch");
    if (IsPessimistic(lock) && expired) return Fate{.kind = Fate::Kind::kRolledBack, .final = false};
    return Fate{};
  }
  if (error.has_locked()) return Fate{};
  return FailureOf(error).status;
}

/// `named` is the lock on a key that another lock names as its primary, but it names a different primary itself.
Result<LockResolver::Fate> LockResolver::FollowPrimary(const kvrpcpb::LockInfo& named, Inquiry inquiry,
                                                       Deadline deadline) {
  if (IsPessimistic(named)) return Fate{};  // A leftover: once it is removed, the key tells the outcome.
  // Locks that name each other have no primary that could commit.
  if (++inquiry.hops > kPrimaryHopsMax) return Fate{.kind = Fate::Kind::kRolledBack};
  return AskPrimary(named, inquiry, deadline);
}

Result<LockResolver::Fate> LockResolver::AskPrimary(const kvrpcpb::LockInfo& lock, Inquiry inquiry, Deadline deadline) {
  Timestamp now = kAfterEveryTtl;
  if (!inquiry.forced) {
    ORRERY_ASSIGN_OR_RETURN(now, pd_.GetTimestamp(deadline));
  }
  const bool expired = HasExpired(lock.lock_version(), lock.lock_ttl(), now);
  auto request = NewRequest<kvrpcpb::CheckTxnStatusRequest>();
  request.set_primary_key(lock.primary_lock());
  request.set_lock_ts(lock.lock_version());
  request.set_caller_start_ts(inquiry.reader.value());
  request.set_current_ts(now.value());
  request.set_rollback_if_not_exist(expired);
  request.set_force_sync_commit(inquiry.primary_alone);
  request.set_resolving_pessimistic_lock(IsPessimistic(lock));
  request.set_verify_is_primary(true);
  kvrpcpb::CheckTxnStatusResponse response;
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes>) {
    return regions_.Ask(route, StoreMethod::kKvCheckTxnStatus, request, response, deadline);
  };
  ORRERY_RETURN_IF_ERROR(regions_.ForEachRegion({lock.primary_lock()}, ask, deadline, keyspace_));
  if (inquiry.forced && response.error().has_primary_mismatch()) {
    return FollowPrimary(response.error().primary_mismatch().lock_info(), inquiry, deadline);
  }
  if (response.has_error()) return FateByError(response.error(), lock, expired);
  if (response.commit_version() != 0) {
    return Fate{.kind = Fate::Kind::kCommitted, .commit = Timestamp(response.commit_version())};
  }
  if (response.lock_ttl() == 0) {
    const bool only_a_lock = response.action() == kvrpcpb::TTLExpirePessimisticRollback ||
                             response.action() == kvrpcpb::LockNotExistDoNothing;
    if (only_a_lock && !IsPessimistic(lock)) {
      return Status(StatusCode::kCorruption, "a store gave up a pessimistic lock that nobody had asked about");
    }
    return Fate{.kind = Fate::Kind::kRolledBack, .final = !only_a_lock};
  }
  const kvrpcpb::LockInfo& primary = response.lock_info();
  if (primary.use_async_commit() && !inquiry.primary_alone &&
      HasExpired(lock.lock_version(), response.lock_ttl(), now)) {
    return AskSecondaries(lock, primary, inquiry.forced, deadline);
  }
  return Fate{.pushed = response.action() == kvrpcpb::MinCommitTSPushed};
}

/// An async commit whose client is silent. All keys locked: it is committed at the greatest of their least timestamps.
/// One not locked: it never will be, and the transaction is rolled back. One locked in the ordinary way: the primary
/// decides.
Result<LockResolver::Fate> LockResolver::AskSecondaries(const kvrpcpb::LockInfo& lock, const kvrpcpb::LockInfo& primary,
                                                        bool forced, Deadline deadline) {
  ORRERY_PROBE(regions_.runtime().probes, "client.txn.async_commit_resolved");
  // The list is the client's: a key may be in it twice, or be one that can never be locked.
  std::set<Bytes> secondaries(primary.secondaries().begin(), primary.secondaries().end());
  const auto invalid = [](const Bytes& key) { return key.empty() || key.size() > kTxnKeyBytesMax; };
  uint64_t greatest = primary.min_commit_ts();
  uint64_t committed = 0;
  bool missing = std::erase_if(secondaries, invalid) > 0;
  bool ordinary = false;
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes> keys) -> Status {
    auto request = NewRequest<kvrpcpb::CheckSecondaryLocksRequest>();
    request.set_start_version(lock.lock_version());
    for (const Bytes& key : keys) request.add_keys(key);
    kvrpcpb::CheckSecondaryLocksResponse response;
    ORRERY_RETURN_IF_ERROR(regions_.Ask(route, StoreMethod::kKvCheckSecondaryLocks, request, response, deadline));
    if (response.has_error()) return FailureOf(response.error()).status;
    committed = std::max<uint64_t>(committed, response.commit_ts());
    missing |= response.commit_ts() == 0 && static_cast<size_t>(response.locks_size()) < keys.size();
    for (const kvrpcpb::LockInfo& secondary : response.locks()) {
      ordinary |= !secondary.use_async_commit();
      greatest = std::max<uint64_t>(greatest, secondary.min_commit_ts());
    }
    return Status::Ok();
  };
  ORRERY_RETURN_IF_ERROR(
      regions_.ForEachRegion(std::vector<Bytes>(secondaries.begin(), secondaries.end()), ask, deadline, keyspace_));
  if (committed == 0 && !missing && ordinary)
    return AskPrimary(lock, {.primary_alone = true, .forced = forced}, deadline);
  Fate fate{.kind = Fate::Kind::kRolledBack};
  if (committed != 0 || !missing) {
    fate = {.kind = Fate::Kind::kCommitted, .commit = Timestamp(committed != 0 ? committed : greatest)};
  }
  // Whoever asks next finds it at the primary.
  kvrpcpb::LockInfo at_primary = primary;
  at_primary.set_lock_version(lock.lock_version());
  at_primary.set_key(lock.primary_lock());
  if (forced) at_primary.clear_txn_size();  // Only this key: the collector ends the others in bounded batches.
  ORRERY_RETURN_IF_ERROR(Remove(at_primary, fate, deadline));
  return fate;
}

/// With all that the transaction has locked in the region by then: what it locks later may have another primary.
Status LockResolver::RemovePessimistic(const kvrpcpb::LockInfo& lock, Deadline deadline) {
  auto request = NewRequest<kvrpcpb::PessimisticRollbackRequest>();
  request.set_start_version(lock.lock_version());
  request.set_for_update_ts(lock.lock_for_update_ts());
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes>) {
    kvrpcpb::PessimisticRollbackResponse response;
    return regions_.Ask(route, StoreMethod::kKvPessimisticRollback, request, response, deadline);
  };
  return regions_.ForEachRegion({lock.key()}, ask, deadline, keyspace_);
}

/// Without `keys`: all locks of the transaction in the region.
Status LockResolver::ResolveIn(const RegionCaller::Route& route, uint64_t start, const Fate& fate,
                               std::span<const Bytes> keys, Deadline deadline) {
  auto request = NewRequest<kvrpcpb::ResolveLockRequest>();
  request.set_start_version(start);
  request.set_commit_version(fate.commit.value());
  for (const Bytes& key : keys) request.add_keys(key);
  kvrpcpb::ResolveLockResponse response;
  ORRERY_RETURN_IF_ERROR(regions_.Ask(route, StoreMethod::kKvResolveLock, request, response, deadline));
  return response.has_error() && !response.error().has_locked() ? FailureOf(response.error()).status : Status::Ok();
}

Status LockResolver::Remove(const kvrpcpb::LockInfo& lock, const Fate& fate, Deadline deadline) {
  ORRERY_ASSERT(fate.kind != Fate::Kind::kAlive);
  // Whatever became of the transaction: it ended without this key, or has lost this lock.
  if (IsPessimistic(lock)) return RemovePessimistic(lock, deadline);
  ORRERY_ASSERT(fate.final);
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes> key) {
    return ResolveIn(route, lock.lock_version(), fate, lock.txn_size() < kManyLocks ? key : key.first(0), deadline);
  };
  return regions_.ForEachRegion({lock.key()}, ask, deadline, keyspace_);
}

void LockResolver::RemoveBehind(const kvrpcpb::LockInfo& lock, const Fate& fate) {
  const bool begun =
      kResolveBehindErrors.Draw().ok() && behind_.TrySpawn({"resolve", lock.lock_version()}, [this, lock, fate] {
        const Deadline patience = Deadline::After(regions_.runtime().clock.Now(), kBehindPatience.Get());
        // Whoever meets the lock next tries again.
        if (!IsResolvedByRegion(lock)) return Remove(lock, fate, patience).IgnoreError();
        const Result<RegionCaller::Route> route =
            regions_.Locate({.row_key = RowKey(KeyMode::kTransactional, keyspace_, lock.key())}, patience);
        if (!route.ok()) return;
        const std::pair sweep(lock.lock_version(), (*route)->region.id);
        if (!sweeps_.insert(sweep).second) return;
        Remove(lock, fate, patience).IgnoreError();
        sweeps_.erase(sweep);
      });
  if (!begun) ORRERY_PROBE(regions_.runtime().probes, "client.txn.lock_left_to_others");
}

Result<bool> LockResolver::ClearForRead(const std::vector<kvrpcpb::LockInfo>& locks, Timestamp reader,
                                        KnownLocks& known, Deadline deadline) {
  bool clear = true;
  std::set<uint64_t> removing;
  for (const kvrpcpb::LockInfo& lock : locks) {
    ORRERY_ASSIGN_OR_RETURN(const Fate fate, FateOf(lock, reader, deadline));
    if (fate.kind == Fate::Kind::kAlive) {
      if (fate.pushed) known.ignored.insert(lock.lock_version());
      if (!fate.pushed) blocked_at_ = regions_.runtime().clock.Now();
      clear &= fate.pushed;
      continue;
    }
    const bool seen = fate.kind == Fate::Kind::kCommitted && fate.commit <= reader;
    (seen ? known.committed : known.ignored).insert(lock.lock_version());
    // One request removes all locks of a large transaction in the region: one for each lock would flood the store.
    if (lock.txn_size() < kManyLocks || removing.insert(lock.lock_version()).second) RemoveBehind(lock, fate);
  }
  return clear;
}

/// `locks` lie in one region.
Result<bool> LockResolver::ClearForWrite(const std::vector<kvrpcpb::LockInfo>& locks, Deadline deadline) {
  bool clear = true;
  std::set<uint64_t> removed;
  for (const kvrpcpb::LockInfo& lock : WithoutCompanions(locks)) {
    ORRERY_ASSIGN_OR_RETURN(const Fate fate, FateOf(lock, Timestamp(), deadline));
    if (fate.kind == Fate::Kind::kAlive) {
      blocked_at_ = regions_.runtime().clock.Now();
      clear = false;
    } else if (!IsResolvedByRegion(lock) || removed.insert(lock.lock_version()).second) {
      ORRERY_RETURN_IF_ERROR(Remove(lock, fate, deadline));
    }
  }
  return clear;
}

Status LockResolver::ForceResolve(const std::vector<kvrpcpb::LockInfo>& locks, Deadline deadline) {
  ORRERY_ASSERT(!locks.empty());
  std::vector<Bytes> keys;
  for (const kvrpcpb::LockInfo& lock : locks) keys.push_back(lock.key());
  return ForceResolve(locks.front(), std::move(keys), deadline);
}

Status LockResolver::ForceResolve(const kvrpcpb::LockInfo& first, std::vector<Bytes> keys, Deadline deadline) {
  if (IsPessimistic(first)) {
    // They hold no data, so the transaction's outcome does not matter.
    const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes> piece) {
      auto request = NewRequest<kvrpcpb::PessimisticRollbackRequest>();
      request.set_start_version(first.lock_version());
      request.set_for_update_ts(UINT64_MAX);
      for (const Bytes& key : piece) request.add_keys(key);
      kvrpcpb::PessimisticRollbackResponse response;
      return regions_.Ask(route, StoreMethod::kKvPessimisticRollback, request, response, deadline);
    };
    return regions_.ForEachRegion(std::move(keys), ask, deadline, keyspace_);
  }
  ORRERY_ASSIGN_OR_RETURN(const Fate fate, AskPrimary(first, {.forced = true}, deadline));
  if (fate.kind == Fate::Kind::kAlive) return Status(StatusCode::kBusy, "its primary is still locked");
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes> piece) {
    return ResolveIn(route, first.lock_version(), fate, piece, deadline);
  };
  return regions_.ForEachRegion(std::move(keys), ask, deadline, keyspace_);
}

}  // namespace orrery
