#include "client/txn/commit.h"

#include <algorithm>

#include "client/pd_client.h"
#include "runtime/base/error_site.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/long_work.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr ErrorSite kCommitBehindErrors("error.client.background_commit", {StatusCode::kBusy});

/// Async commit has every key named at the primary.
constexpr size_t kAsyncKeysMax = 256;
constexpr size_t kAsyncKeyBytesMax = 4096;
/// More of one region goes in several requests.
constexpr TunableSize kChunkKeysMax("size.client.commit_keys", RegionCaller::kRequestKeysMax);
constexpr TunableSize kChunkBytesMax("size.client.commit_bytes", RegionCaller::kRequestBytesMax);
/// Time to find an expired lock and to remove it.
constexpr Duration kExpiryMargin = seconds(1);
constexpr TunableDuration kBehindPatience("timeout.client.background_commit", seconds(20), milliseconds(1));
constexpr TunableDuration kRollbackTimeout("timeout.client.background_rollback", seconds(20), milliseconds(1));

Status CommitKeys(RegionCaller& regions, const CommitPlan& plan, Timestamp commit, std::vector<Bytes> keys,
                  Deadline deadline) {
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes> piece) -> Status {
    kvrpcpb::CommitRequest request;
    request.set_start_version(plan.start.value());
    request.set_commit_version(commit.value());
    request.set_commit_role(kvrpcpb::Secondary);
    request.set_primary_key(plan.primary);
    for (const Bytes& key : piece) request.add_keys(key);
    kvrpcpb::CommitResponse response;
    ORRERY_RETURN_IF_ERROR(regions.Ask(route, StoreMethod::kKvCommit, request, response, deadline));
    return response.has_error() ? FailureOf(response.error()).status : Status::Ok();
  };
  return regions.ForEachRegion(std::move(keys), ask, deadline);
}

/// The transaction is committed: whoever meets a lock that is left would find out, too.
void CommitBehind(TransactionParts& parts, std::shared_ptr<const CommitPlan> plan, Timestamp commit,
                  std::vector<Bytes> keys) {
  if (keys.empty()) return;
  const uint64_t start = plan->start.value();
  const bool begun = kCommitBehindErrors.Draw().ok() &&
                     parts.behind.TrySpawn(
                         {"commit", start}, [&parts, plan = std::move(plan), commit, keys = std::move(keys)]() mutable {
                           const Deadline patience = Deadline::After(parts.runtime.clock.Now(), kBehindPatience.Get());
                           if (!CommitKeys(parts.regions, *plan, commit, std::move(keys), patience).ok()) {
                             ORRERY_PROBE(parts.runtime.probes, "client.txn.locks_left_to_expire");
                           }
                         });
  if (!begun) ORRERY_PROBE(parts.runtime.probes, "client.txn.commit_left_to_others");
}

/// Nobody knows whether the transaction is committed. Its client settles that as others would once its locks have
/// expired, so that they need not wait so long.
void ResolveBehind(TransactionParts& parts, const CommitPlan& plan, std::vector<Bytes> keys) {
  if (keys.empty()) return;
  kvrpcpb::LockInfo lock;
  lock.set_lock_version(plan.start.value());
  lock.set_primary_lock(plan.primary);
  const bool begun =
      parts.behind.TrySpawn({"settle", plan.start.value()}, [&parts, lock, keys = std::move(keys)]() mutable {
        const Deadline patience = Deadline::After(parts.runtime.clock.Now(), kBehindPatience.Get());
        if (!parts.resolver.ForceResolve(lock, std::move(keys), patience).ok()) {
          ORRERY_PROBE(parts.runtime.probes, "client.txn.locks_left_to_expire");
          return;
        }
        ORRERY_PROBE(parts.runtime.probes, "client.txn.unknown_outcome_settled");
      });
  if (!begun) ORRERY_PROBE(parts.runtime.probes, "client.txn.rollback_left_to_others");
}

}  // namespace

Status RollBack(RegionCaller& regions, Timestamp start, std::vector<Bytes> keys, Deadline deadline) {
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes> piece) -> Status {
    kvrpcpb::BatchRollbackRequest request;
    request.set_start_version(start.value());
    for (const Bytes& key : piece) request.add_keys(key);
    kvrpcpb::BatchRollbackResponse response;
    ORRERY_RETURN_IF_ERROR(regions.Ask(route, StoreMethod::kKvBatchRollback, request, response, deadline));
    return response.has_error() ? FailureOf(response.error()).status : Status::Ok();
  };
  Status status = regions.ForEachRegion(std::move(keys), ask, deadline);
  if (status.code() == StatusCode::kUnknownOutcome) return Status::Ok();  // Garbage collection has done it.
  if (!status.ok()) ORRERY_PROBE(regions.runtime().probes, "client.txn.locks_left_to_expire");
  return status;
}

void RollBackBehind(TransactionParts& parts, Timestamp start, std::vector<Bytes> keys) {
  if (keys.empty()) return;
  const bool begun =
      parts.behind.TrySpawn({"roll back", start.value()}, [&parts, start, keys = std::move(keys)]() mutable {
        const Deadline deadline = Deadline::After(parts.runtime.clock.Now(), kRollbackTimeout.Get());
        RollBack(parts.regions, start, std::move(keys), deadline).IgnoreError();
      });
  if (!begun) ORRERY_PROBE(parts.runtime.probes, "client.txn.rollback_left_to_others");
}

Result<kvrpcpb::CheckSecondaryLocksResponse> SettleKey(RegionCaller& regions, Timestamp start, const Bytes& key,
                                                       Deadline deadline) {
  kvrpcpb::CheckSecondaryLocksRequest request;
  request.set_start_version(start.value());
  request.add_keys(key);
  kvrpcpb::CheckSecondaryLocksResponse response;
  const auto ask = [&](const RegionCaller::Route& route, std::span<const Bytes>) {
    return regions.Ask(route, StoreMethod::kKvCheckSecondaryLocks, request, response, deadline);
  };
  ORRERY_RETURN_IF_ERROR(regions.ForEachRegion({key}, ask, deadline));
  if (response.has_error()) return FailureOf(response.error()).status;
  return response;
}

Commit::Commit(TransactionParts& parts, CommitPlan plan)
    : parts_(parts), plan_(std::make_shared<CommitPlan>(std::move(plan))) {
  ORRERY_ASSERT(plan_->start.value() != 0);
  ORRERY_ASSERT(plan_->mutations.contains(plan_->primary));
}

/// What goes on behind the answer needs only the start and the primary.
void Commit::Release() {
  ClearInSlices(plan_->mutations);
  ClearInSlices(plan_->locked);
}

std::vector<Bytes> Commit::LockedKeys() const {
  std::vector<Bytes> keys;
  keys.reserve(plan_->mutations.size());
  for (const auto& [key, mutation] : plan_->mutations) {
    YieldAfterWork(WorkOfBytes(key.size()));
    if (mutation.op() != kvrpcpb::CheckNotExists) keys.push_back(key);
  }
  return keys;
}

bool Commit::Holds(std::span<const Bytes> keys, const Bytes& key) const {
  return std::find(keys.begin(), keys.end(), key) != keys.end();
}

void Commit::DecideHow() {
  std::vector<Bytes> locked = LockedKeys();
  size_t key_bytes = 0;
  for (const Bytes& key : locked) key_bytes += key.size();
  const bool checks_only = locked.empty();
  async_ = plan_->async_commit && !checks_only && locked.size() <= kAsyncKeysMax && key_bytes <= kAsyncKeyBytesMax;
  one_phase_ = plan_->one_phase && !checks_only;
  ClearInSlices(locked);
  for (const auto& [key, for_update] : plan_->locked) {
    YieldAfterWork();
    newest_for_update_ = std::max(newest_for_update_, for_update);
  }
}

Result<Timestamp> Commit::Run(Deadline deadline) {
  Result<Timestamp> outcome = Decide(deadline);
  if (outcome.code() == StatusCode::kUnknownOutcome) ResolveBehind(parts_, *plan_, LockedKeys());
  return outcome;
}

void Commit::ResolveAfterCancellation() {
  std::vector<Bytes> keys;
  keys.reserve(plan_->locked.size());
  for (const auto& [key, for_update] : plan_->locked) keys.push_back(key);
  ResolveBehind(parts_, *plan_, std::move(keys));
}

Result<Timestamp> Commit::Decide(Deadline deadline) {
  DecideHow();
  const Instant now = parts_.runtime.clock.Now();
  lock_patience_ = Deadline::After(now, (deadline.at() - now) / 4 * 3);
  if (async_ || one_phase_) {
    // Whatever was answered before this began is older than the commit: stores choose nothing at or below it.
    const Result<Timestamp> minimum = parts_.pd.GetTimestamp(deadline);
    if (!minimum.ok()) return GiveUp(minimum.status(), deadline);
    minimum_ = *minimum;
  }
  while (true) {
    const Status prewritten = Prewrite(deadline);
    const Status outcome = prewritten.ok() || known_commit_.value() != 0 ? prewritten : GiveUp(prewritten, deadline);
    if (known_commit_.value() != 0) return known_commit_;
    if (outcome.ok()) break;
    if (outcome.code() != StatusCode::kUnknownOutcome || !std::exchange(found_own_lock_, false)) return outcome;
    // A copy of the prewrite has locked the key at which it gave up. The other keys can still tell the outcome.
    blocked_.clear();
    gave_way_ = Status::Ok();
  }
  std::vector<Bytes> locked = LockedKeys();
  if (locked.empty()) return plan_->start;
  if (async_ && !fell_back_) {
    ORRERY_ASSERT(greatest_ > plan_->start);
    CommitBehind(parts_, plan_, greatest_, std::move(locked));
    return greatest_;
  }
  ClearInSlices(locked);
  return CommitPrimary(deadline);
}

Status Commit::Prewrite(Deadline deadline) {
  std::vector<Bytes> keys;
  keys.reserve(plan_->mutations.size());
  for (const auto& [key, mutation] : plan_->mutations) {
    YieldAfterWork(WorkOfBytes(key.size()));
    keys.push_back(key);
  }
  Status refusal;  // What has set failure_. A region that waited for a lock then stops with kBusy.
  const auto piece = [&](const Route& route, std::span<const Bytes> of_region) {
    const Status status = PrewritePiece(route, of_region, deadline);
    if (refusal.ok() && failure_ != TransactionFailure::kNone) refusal = status;
    return status;
  };
  const Status status = parts_.regions.ForEachRegion(std::move(keys), piece, deadline);
  return refusal.ok() ? status : refusal;
}

Status Commit::PrewritePiece(const Route& route, std::span<const Bytes> keys, Deadline deadline) {
  while (!keys.empty()) {
    size_t count = 0;
    size_t bytes = 0;
    for (; count < keys.size() && !kChunkKeysMax.ReachedBy(count) && !kChunkBytesMax.ReachedBy(bytes); ++count) {
      bytes += keys[count].size() + plan_->mutations.at(keys[count]).value().size();
    }
    ORRERY_RETURN_IF_ERROR(PrewriteChunk(route, keys.first(count), deadline));
    keys = keys.subspan(count);
  }
  return Status::Ok();
}

bool Commit::IsUnderReservedKey(const Bytes& key) const {
  const auto behind = plan_->locked.upper_bound(key);
  return plan_->reserves && behind != plan_->locked.begin() && key.starts_with(std::prev(behind)->first);
}

void Commit::AddPessimistic(std::span<const Bytes> keys, kvrpcpb::PrewriteRequest& request) const {
  request.set_for_update_ts(newest_for_update_.value());
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto locked = plan_->locked.find(keys[i]);
    if (locked == plan_->locked.end()) {
      request.add_pessimistic_actions(IsUnderReservedKey(keys[i]) ? kvrpcpb::PrewriteRequest::SKIP_PESSIMISTIC_CHECK
                                                                  : kvrpcpb::PrewriteRequest::DO_CONSTRAINT_CHECK);
      continue;
    }
    request.add_pessimistic_actions(kvrpcpb::PrewriteRequest::DO_PESSIMISTIC_CHECK);
    // A lock that got lost counts as held only if nothing was committed since the answer that this transaction relies
    // on.
    auto& constraint = *request.add_for_update_ts_constraints();
    constraint.set_index(static_cast<uint32_t>(i));
    constraint.set_expected_for_update_ts(locked->second.value());
  }
}

kvrpcpb::PrewriteRequest Commit::PrewriteRequestFor(std::span<const Bytes> keys) const {
  kvrpcpb::PrewriteRequest request;
  for (const Bytes& key : keys) *request.add_mutations() = plan_->mutations.at(key);
  request.set_primary_lock(plan_->primary);
  request.set_start_version(plan_->start.value());
  const Duration life = parts_.runtime.clock.Now() - plan_->began + plan_->lock_life;
  request.set_lock_ttl(static_cast<uint64_t>(life / milliseconds(1)));
  request.set_txn_size(keys.size());
  if (plan_->frees_space) request.mutable_context()->set_disk_full_opt(kvrpcpb::AllowedOnAlmostFull);
  if (!plan_->locked.empty()) AddPessimistic(keys, request);
  request.set_min_commit_ts(std::max({minimum_.value(), plan_->start.value(), request.for_update_ts()}) + 1);
  request.set_max_commit_ts(plan_->latest.value());
  request.set_use_async_commit(async_);
  request.set_try_one_pc(one_phase_ && keys.size() == plan_->mutations.size());
  if (async_ && Holds(keys, plan_->primary)) {
    for (Bytes& key : LockedKeys()) {
      if (key != plan_->primary) request.add_secondaries(std::move(key));
    }
  }
  return request;
}

Status Commit::TakeAnswer(const kvrpcpb::PrewriteResponse& response, std::vector<kvrpcpb::LockInfo>& locks) {
  for (const kvrpcpb::KeyError& error : response.errors()) {
    if (error.has_locked()) {
      locks.push_back(error.locked());
      continue;
    }
    KeyFailure failure = FailureOf(error);
    if (failure.failure == TransactionFailure::kRefused && !plan_->locked.empty()) {
      // A lock got lost, and what was read under it may have changed.
      failure = {TransactionFailure::kRolledBack, Status(StatusCode::kConflict, std::string(failure.status.message()))};
    }
    if (failure_ == TransactionFailure::kNone) failure_ = failure.failure;
    return failure.status;
  }
  if (!locks.empty()) return Status(StatusCode::kBusy, "key " + Printable(locks.front().key()) + " is locked");
  if (response.one_pc_commit_ts() != 0) {
    known_commit_ = Timestamp(response.one_pc_commit_ts());
  } else if (response.min_commit_ts() == 0) {
    fell_back_ = true;
  }
  greatest_ = std::max(greatest_, Timestamp(response.min_commit_ts()));
  return Status::Ok();
}

/// A copy of a refused prewrite may have been admitted, or be so later. True if the transaction can no longer commit.
bool Commit::AcceptLackOfSpace(std::span<const Bytes> keys, Deadline deadline) {
  asked_ = true;
  if (!async_ && !tried_one_phase_) return true;
  const auto is_written = [&](const Bytes& key) { return plan_->mutations.at(key).op() != kvrpcpb::CheckNotExists; };
  const auto key = std::ranges::find_if(keys, is_written);
  if (key == keys.end() || !Disown(*key, deadline)) return false;
  fell_back_ = true;
  return true;
}

Status Commit::PrewriteChunk(const Route& route, std::span<const Bytes> keys, Deadline deadline) {
  // A pessimistic lock that is still there then has an owner who renews it.
  const Deadline owner_lives = Deadline::After(parts_.runtime.clock.Now(), plan_->lock_life + kExpiryMargin);
  const auto attempt = [&]() -> NextTry {
    kvrpcpb::PrewriteRequest request = PrewriteRequestFor(keys);
    request.mutable_context()->set_is_retry_request(asked_);
    tried_one_phase_ |= request.try_one_pc();
    kvrpcpb::PrewriteResponse response;
    bool maybe_done = false;
    const Status reached =
        parts_.regions.Ask(route, StoreMethod::kKvPrewrite, request, response, deadline, &maybe_done);
    asked_ |= reached.ok() || maybe_done;
    if (reached.code() == StatusCode::kNoSpace && !plan_->frees_space && !AcceptLackOfSpace(keys, deadline)) {
      plan_->frees_space = true;  // An earlier copy was admitted: the space is taken already.
      return NextTry::Now(reached);
    }
    ORRERY_RETURN_IF_ERROR(reached);
    std::vector<kvrpcpb::LockInfo> locks;
    const Status answer = TakeAnswer(response, locks);
    if (answer.code() != StatusCode::kBusy) return answer;
    if (failure_ != TransactionFailure::kNone) return answer;  // Of another region: all is in vain.
    const Result<bool> clear = parts_.resolver.ClearForWrite(locks, lock_patience_);
    const bool failed = !clear.ok() && clear.code() != StatusCode::kTimeout;
    if (failed || lock_patience_.PassedAt(parts_.runtime.clock.Now())) {
      blocked_ = locks.front().key();
      if (failed) return clear.status();
      return Status(StatusCode::kTimeout,
                    std::string(answer.message()) + " by transaction " + std::to_string(locks.front().lock_version()));
    }
    // Optimistic transactions that prewrite in several requests can block each other, unseen by deadlock detection.
    // Every such cycle has one that waits for a younger one, whose commit would be a conflict anyway, or for a
    // pessimistic one, which never gives way itself.
    const bool yields = plan_->avoids_reservations || owner_lives.PassedAt(parts_.runtime.clock.Now());
    const auto may_wait_for_us = [&](const kvrpcpb::LockInfo& lock) {
      return lock.lock_version() > plan_->start.value() || (yields && lock.lock_type() == kvrpcpb::PessimisticLock);
    };
    const auto rival = std::find_if(locks.begin(), locks.end(), may_wait_for_us);
    // One that reserves holds keys while it waits, even with a single request.
    const bool may_deadlock = plan_->reserves || (plan_->locked.empty() && keys.size() < plan_->mutations.size());
    if (may_deadlock && rival != locks.end() && clear.ok() && !*clear) {
      ORRERY_PROBE(parts_.runtime.probes, "client.txn.gave_way");
      blocked_ = rival->key();
      gave_way_ = Status(StatusCode::kConflict, "key " + Printable(blocked_) + " is locked by transaction " +
                                                    std::to_string(rival->lock_version()));
    }
    ORRERY_RETURN_IF_ERROR(gave_way_);
    return clear.ok() && *clear ? NextTry::Now(answer) : NextTry::Later(answer).NotAfter(lock_patience_);
  };
  // The time for waiting on locks ends before the deadline, and the attempt after it says who was in the way.
  return parts_.regions.Retry(Deadline::Never(), attempt);
}

/// Sees to it that a key which others have locked all the time will never be prewritten, as anybody would who finds
/// that the transaction's client is dead.
bool Commit::Disown(const Bytes& key, Deadline deadline) {
  const Result<kvrpcpb::CheckSecondaryLocksResponse> response = SettleKey(parts_.regions, plan_->start, key, deadline);
  if (!response.ok()) return false;
  if (response->commit_ts() != 0) known_commit_ = Timestamp(response->commit_ts());
  found_own_lock_ = !response->locks().empty();
  return !found_own_lock_ && response->commit_ts() == 0;
}

/// The prewrites failed. Rolling back is for those who know that nobody can find all keys locked under async commit:
/// else one resolver commits while another rolls back.
Status Commit::GiveUp(const Status& why, Deadline deadline) {
  const bool undecided = (async_ || tried_one_phase_) && !fell_back_ && failure_ == TransactionFailure::kNone;
  if (undecided && asked_ && (blocked_.empty() || !Disown(blocked_, deadline))) {
    ORRERY_PROBE(parts_.runtime.probes, "client.txn.prewrite_unanswered");
    return UnknownOutcome(why);
  }
  if (asked_ || !plan_->locked.empty()) RollBackBehind(parts_, plan_->start, LockedKeys());
  if (!gave_way_.ok() && failure_ == TransactionFailure::kNone) {
    failure_ = TransactionFailure::kConflict;
    return gave_way_;
  }
  if (why.code() != StatusCode::kUnknownOutcome) return why;
  // The stores have forgotten the transaction, but this client knows that it has not committed.
  const KeyFailure too_old = TooOldFailure();
  if (failure_ == TransactionFailure::kNone) failure_ = too_old.failure;
  return too_old.status;
}

Result<Timestamp> Commit::CommitPrimary(Deadline deadline) {
  std::vector<Bytes> rest;
  Timestamp commit;
  Timestamp committed;
  bool maybe_done = false;
  const auto ask = [&](const Route& route, std::span<const Bytes>) -> Status {
    // What else lies in the region is committed in the same breath.
    ClearInSlices(rest);
    rest.reserve(plan_->mutations.size());
    kvrpcpb::CommitRequest request;
    request.add_keys(plan_->primary);
    for (Bytes& key : LockedKeys()) {
      YieldAfterWork();
      if (key == plan_->primary) continue;
      const bool together = !kChunkKeysMax.ReachedBy(static_cast<size_t>(request.keys_size())) &&
                            route->region.Contains(TxnRow(key, parts_.regions.keyspace()));
      if (together) request.add_keys(key);
      if (!together) rest.push_back(std::move(key));
    }
    request.set_start_version(plan_->start.value());
    request.set_commit_role(kvrpcpb::Primary);
    request.set_primary_key(plan_->primary);
    while (true) {
      // After the last prewrite's answer.
      ORRERY_ASSIGN_OR_RETURN(const Timestamp now, parts_.pd.GetTimestamp(deadline));
      const bool is_late = plan_->latest != Timestamp() && now > plan_->latest;
      if (is_late && !maybe_done) {
        failure_ = TransactionFailure::kConflict;
        return Status(StatusCode::kConflict, "it is too late for the commit");
      }
      if (!is_late) commit = now;  // Else it asks what became of the last attempt.
      request.set_commit_version(commit.value());
      kvrpcpb::CommitResponse response;
      bool maybe = false;
      const Status reached = parts_.regions.Ask(route, StoreMethod::kKvCommit, request, response, deadline, &maybe);
      maybe_done |= maybe;
      ORRERY_RETURN_IF_ERROR(reached);
      maybe_done = false;
      if (!response.has_error()) {
        committed = response.commit_version() != 0 ? Timestamp(response.commit_version()) : commit;
        return Status::Ok();
      }
      // Readers have pushed the transaction behind this timestamp.
      if (response.error().has_commit_ts_expired()) continue;
      const KeyFailure failure = FailureOf(response.error());
      failure_ = failure.failure;
      return failure.status;
    }
  };
  const Status status = parts_.regions.ForEachRegion({plan_->primary}, ask, deadline);
  if (status.ok()) {
    CommitBehind(parts_, plan_, committed, std::move(rest));
    return committed;
  }
  if (maybe_done) return UnknownOutcome(status);
  fell_back_ = true;  // No commit was sent, or it was refused for good.
  return GiveUp(status, deadline);
}

}  // namespace orrery
