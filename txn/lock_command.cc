#include "runtime/base/assert.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/overlap.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"
#include "txn/commands.h"
#include "txn/decide/rollback.h"

// Pessimistic locks.

namespace orrery::txn {
namespace {

/// A key that was unlocked for this command. If the command does not lock it, the next one in the queue may.
struct Baton {
  explicit Baton(LockWaits& lock_waits) : waits(lock_waits) {}
  ~Baton() { Pass(); }
  Baton(const Baton&) = delete;
  Baton& operator=(const Baton&) = delete;

  void Pass() {
    if (key) waits.OnUnlocked(*std::exchange(key, std::nullopt));
  }

  LockWaits& waits;
  std::optional<Bytes> key;
};

Result<LockedKey> Answer(const RegionSnapshot& snapshot, const Bytes& row_key, const PessimisticLocked& locked,
                         bool return_value) {
  LockedKey key;
  key.exists = locked.change && locked.change->record.kind == CommitKind::kPut;
  key.conflict = locked.conflict;
  if (!key.exists || (!return_value && key.conflict == Timestamp())) return key;
  ORRERY_ASSIGN_OR_RETURN(key.value, MvccReader(snapshot).ValueOf(row_key, locked.change->record));
  return key;
}

}  // namespace

struct Commands::Locking {
  Baton baton;
  std::optional<LockWaits::Place> place;  ///< For the next unlocking.
};

Result<LockAnswer> Commands::Lock(RegionId region, const LockRequest& request, Deadline deadline) {
  // The transaction reads the keys as of then.
  leaders_.lock_table().Raise(request.terms.for_update);
  Locking locking{.baton = Baton(leaders_.lock_waits()), .place = std::nullopt};
  while (true) {
    Result<LockAnswer> answer = TryLock(locking, region, request, deadline);
    if (!answer.ok() || !locking.place) return answer;
    const Refusal::Wait wait = locking.place->wait();
    std::vector<Refusal::Wait> circle = deadlocks_.Add(wait, request.wait_until);
    if (!circle.empty()) {
      answer->refusal->kind = Refusal::Kind::kDeadlock;
      answer->refusal->cycle = std::move(circle);
      if (locking.place->woken()) locking.baton.key = wait.row_key;
      return answer;
    }
    const ScopedStage stage("lock wait");
    const bool unlocked = locking.place->Await(deadline.Earlier(Deadline::At(request.wait_until)));
    deadlocks_.Remove(wait);
    locking.place.reset();
    if (!unlocked) return answer;
    locking.baton.key = wait.row_key;
  }
}

/// Leaves a place in the queue if it makes sense to wait.
Result<LockAnswer> Commands::TryLock(Locking& locking, RegionId region, const LockRequest& request, Deadline deadline) {
  std::vector<Bytes> row_keys;
  for (const KeyToLock& key : request.keys) row_keys.push_back(key.row_key);
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders_.BeginLocking(region, std::move(row_keys), deadline));
  // The answer tells what the keys hold, even if none of them gets locked.
  for (const KeyToLock& key : request.keys) ORRERY_RETURN_IF_ERROR(turn.snapshot().CheckKeyspace(key.row_key));
  if (request.terms.start <= turn.garbage().safe) {
    Refusal refusal{
        .kind = Refusal::Kind::kTooOld, .row_key = request.keys.front().row_key, .start = request.terms.start};
    refusal.min_commit = turn.garbage().safe;
    return LockAnswer{.refusal = std::move(refusal), .keys = {}};
  }
  std::vector<RowChange> rows;
  LockAnswer answers;
  const auto read = [&](const KeyToLock& key) {
    return ReadKeyState(turn.snapshot(), key.row_key, request.terms.start);
  };
  ORRERY_ASSIGN_OR_RETURN(auto states, ReadOverlapped<KeyState>(runtime_.domain, request.keys, read));
  for (size_t i = 0; i < states.size(); ++i) {
    YieldAfterWork();
    const KeyToLock& key = request.keys[i];
    const KeyState state = std::move(states[i]);
    std::variant<PessimisticLocked, Refusal> decided =
        DecidePessimisticLock(request.terms, key.row_key, key.must_miss, state);
    if (Refusal* refusal = std::get_if<Refusal>(&decided)) {
      const bool locked = refusal->kind == Refusal::Kind::kLocked;
      if (locked && locking.baton.key == key.row_key) locking.baton.key.reset();  // Its unlocking wakes the next one.
      if (locked && request.wait_until > runtime_.clock.Now()) {
        locking.place.emplace(leaders_.lock_waits(), Refusal::Wait{.waiter = request.terms.start,
                                                                   .holder = refusal->lock->start,
                                                                   .row_key = key.row_key,
                                                                   .tag = request.tag});
        return LockAnswer{.refusal = std::move(*refusal), .keys = {}};
      }
      ORRERY_RETURN_IF_ERROR(turn.Apply({}, deadline));
      return LockAnswer{.refusal = std::move(*refusal), .keys = {}};
    }
    const PessimisticLocked& locked = std::get<PessimisticLocked>(decided);
    ORRERY_ASSERT(state.fate == KeyState::Fate::kOpen);
    ORRERY_ASSERT(!state.lock || (state.lock->start == request.terms.start && !state.lock->prewritten()));
    ORRERY_ASSERT(!state.newest || state.newest->commit <= std::max(request.terms.for_update, locked.conflict));
    ORRERY_ASSERT(!state.lock || !locked.lock || locked.lock->for_update >= state.lock->for_update);
    ORRERY_ASSIGN_OR_RETURN(LockedKey answer, Answer(turn.snapshot(), key.row_key, locked, request.return_values));
    answers.keys.push_back(std::move(answer));
    if (locked.lock) rows.push_back(PutLock(key.row_key, *locked.lock));
  }
  ORRERY_RETURN_IF_ERROR(turn.Apply(rows, deadline));
  for (const RowChange& row : rows) {
    if (locking.baton.key == row.key) locking.baton.key.reset();
  }
  return answers;
}

Status Commands::Unlock(RegionId region, Timestamp start, Timestamp for_update, const std::vector<Bytes>& keys,
                        Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders_.Begin(region, keys, deadline));
  std::vector<RowChange> rows;
  for (const Bytes& key : keys) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, MvccReader(turn.snapshot()).Lock(key));
    for (RowChange& row : DecidePessimisticRollback(start, for_update, key, lock)) rows.push_back(std::move(row));
  }
  return turn.Apply(rows, deadline);
}

Result<Decided<TransactionStatus>> Commands::Heartbeat(RegionId region, Timestamp start, uint64_t ttl_ms,
                                                       Timestamp min_commit, const Bytes& primary, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders_.Begin(region, {primary}, deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, MvccReader(turn.snapshot()).Lock(primary));
  std::variant<TransactionStatus, Refusal> decided = DecideHeartbeat(start, ttl_ms, min_commit, primary, lock);
  const TransactionStatus* status = std::get_if<TransactionStatus>(&decided);
  ORRERY_RETURN_IF_ERROR(turn.Apply(status == nullptr ? RowChanges() : status->rows, deadline));
  return decided;
}

}  // namespace orrery::txn
