#include "txn/decide/status.h"

#include <algorithm>

#include "txn/decide/rollback.h"
#include "txn/mvcc/version_key.h"

namespace orrery::txn {
namespace {

using Action = TransactionStatus::Action;
using Kind = TransactionStatus::Kind;

TransactionStatus Locked(const LockRecord& lock, Action action, RowChanges rows) {
  return TransactionStatus{
      .kind = Kind::kLocked, .action = action, .commit = {}, .lock = lock, .rows = std::move(rows)};
}

std::variant<TransactionStatus, Refusal> RollBack(Timestamp start, ByteView row_key, const KeyState& state,
                                                  Action action) {
  std::variant<RowChanges, Refusal> rows = DecideRollback(start, row_key, state);
  if (Refusal* refusal = std::get_if<Refusal>(&rows)) return std::move(*refusal);
  return TransactionStatus{
      .kind = Kind::kRolledBack, .action = action, .commit = {}, .lock = {}, .rows = std::move(std::get<0>(rows))};
}

/// What the key's records say once there is no lock of the transaction.
std::optional<TransactionStatus> StatusOfRecords(const KeyState& state) {
  if (state.fate == KeyState::Fate::kOpen) return std::nullopt;
  const bool committed = state.fate == KeyState::Fate::kCommitted;
  return TransactionStatus{.kind = committed ? Kind::kCommitted : Kind::kRolledBack,
                           .action = Action::kNone,
                           .commit = state.commit,
                           .lock = {},
                           .rows = {}};
}

TransactionStatus Push(const StatusTerms& terms, ByteView row_key, const LockRecord& lock) {
  // Who reads the newest state needs nothing to be pushed: the transaction is not committed yet.
  if (terms.caller == kNewest) return Locked(lock, Action::kPushed, {});
  // A client that gave no least commit timestamp would not understand that its commit is too early.
  if (terms.caller == Timestamp() || lock.min_commit == Timestamp()) return Locked(lock, Action::kNone, {});
  if (lock.min_commit > terms.caller) return Locked(lock, Action::kPushed, {});
  LockRecord pushed = lock;
  pushed.min_commit = terms.caller.Next();
  // So that the next reader does not have to push it again.
  if (terms.now != kNewest) pushed.min_commit = std::max(pushed.min_commit, terms.now);
  return Locked(pushed, Action::kPushed, {PutLock(row_key, pushed)});
}

}  // namespace

bool Expired(const LockRecord& lock, Timestamp now) {
  if (now == kNewest) return true;  // Garbage collectors ask this way, and no TTL outlasts them.
  // The difference first: a time to live may be as large as it likes.
  return PhysicalMs(now) > PhysicalMs(lock.start) && PhysicalMs(now) - PhysicalMs(lock.start) > lock.ttl_ms;
}

std::variant<TransactionStatus, Refusal> DecideStatus(const StatusTerms& terms, ByteView row_key,
                                                      const KeyState& state) {
  if (state.lock && state.lock->start == terms.start) {
    const LockRecord& lock = *state.lock;
    if (lock.primary != row_key) {
      return Refusal{.kind = Refusal::Kind::kNotPrimary, .row_key = Bytes(row_key), .start = terms.start, .lock = lock};
    }
    if (lock.async_commit && !terms.ignore_async_commit) return Locked(lock, Action::kNone, {});
    if (!Expired(lock, terms.now)) {
      return lock.async_commit ? Locked(lock, Action::kNone, {}) : Push(terms, row_key, lock);
    }
    if (lock.prewritten() || !terms.pessimistic) return RollBack(terms.start, row_key, state, Action::kExpired);
    return TransactionStatus{.kind = Kind::kRolledBack,
                             .action = Action::kExpiredPessimistic,
                             .commit = {},
                             .lock = {},
                             .rows = RemoveLockOf(row_key, lock)};
  }
  if (std::optional<TransactionStatus> status = StatusOfRecords(state)) return *std::move(status);
  if (!terms.roll_back_if_missing) {
    return Refusal{.kind = Refusal::Kind::kUnknownTransaction, .row_key = Bytes(row_key), .start = terms.start};
  }
  if (terms.pessimistic) return TransactionStatus{.action = Action::kNothing};
  return RollBack(terms.start, row_key, state, Action::kMissing);
}

std::variant<TransactionStatus, Refusal> DecideSecondary(Timestamp start, ByteView row_key, const KeyState& state) {
  const bool own = state.lock && state.lock->start == start;
  if (own && state.lock->prewritten()) return Locked(*state.lock, Action::kNone, {});
  if (!own) {
    if (std::optional<TransactionStatus> status = StatusOfRecords(state)) return *std::move(status);
  }
  // It was not prewritten, so it will never be: a pessimistic lock names no async commit, but there must be a record.
  KeyState unlocked = state;
  unlocked.lock.reset();
  std::variant<TransactionStatus, Refusal> status = RollBack(start, row_key, unlocked, Action::kMissing);
  if (!own) return status;
  if (TransactionStatus* rolled_back = std::get_if<TransactionStatus>(&status)) {
    rolled_back->rows.push_back(RemoveLock(row_key));
  }
  return status;
}

std::variant<TransactionStatus, Refusal> DecideHeartbeat(Timestamp start, uint64_t ttl_ms, Timestamp min_commit,
                                                         ByteView row_key, const std::optional<LockRecord>& lock) {
  if (!lock || lock->start != start) {
    return Refusal{.kind = Refusal::Kind::kLockMissing, .row_key = Bytes(row_key), .start = start};
  }
  if (lock->primary != row_key) {
    return Refusal{.kind = Refusal::Kind::kNotPrimary, .row_key = Bytes(row_key), .start = start, .lock = lock};
  }
  LockRecord alive = *lock;
  alive.ttl_ms = std::max(alive.ttl_ms, ttl_ms);
  // Async commit has chosen its timestamp already.
  if (!alive.async_commit) alive.min_commit = std::max(alive.min_commit, min_commit);
  if (alive == *lock) return Locked(alive, Action::kNone, {});
  return Locked(alive, Action::kNone, {PutLock(row_key, alive)});
}

}  // namespace orrery::txn
