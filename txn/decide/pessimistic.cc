#include "txn/decide/pessimistic.h"

#include <algorithm>

namespace orrery::txn {
namespace {

Refusal Conflict(Refusal refusal, Refusal::Reason reason, Timestamp start, Timestamp commit) {
  refusal.kind = Refusal::Kind::kConflict;
  refusal.reason = reason;
  refusal.conflict_start = start;
  refusal.conflict_commit = commit;
  return refusal;
}

/// What keeps the transaction from having a lock there.
std::optional<Refusal> CheckLock(const PessimisticTerms& terms, const KeyState& state, Refusal refusal) {
  using Reason = Refusal::Reason;
  if (state.fate == KeyState::Fate::kCommitted) {
    return Conflict(std::move(refusal), Reason::kPessimistic, terms.start, state.commit);
  }
  if (state.fate == KeyState::Fate::kRolledBack) {
    return Conflict(std::move(refusal), Reason::kRolledBack, terms.start, terms.start);
  }
  if (state.lock && state.lock->start != terms.start) {
    refusal.kind = Refusal::Kind::kLocked;
    refusal.lock = state.lock;
    return refusal;
  }
  if (state.lock && state.lock->prewritten()) {
    refusal.kind = Refusal::Kind::kBadRequest;
    refusal.text = "the transaction has prewritten the key already";
    return refusal;
  }
  if (!state.newest || state.newest->commit <= terms.for_update) return std::nullopt;
  return Conflict(std::move(refusal), Reason::kPessimistic, state.newest->record.start, state.newest->commit);
}

std::variant<PessimisticLocked, Refusal> LockAsRequested(const PessimisticTerms& terms, ByteView row_key,
                                                         bool must_miss, const KeyState& state) {
  Refusal refusal{.row_key = Bytes(row_key), .start = terms.start};
  if (std::optional<Refusal> refused = CheckLock(terms, state, refusal)) return *std::move(refused);
  if (must_miss && state.exists()) {
    refusal.kind = Refusal::Kind::kAlreadyExists;
    return refusal;
  }
  PessimisticLocked locked{.lock = std::nullopt, .change = state.change};
  if (terms.only_if_exists && !state.exists()) return locked;
  LockRecord lock{.kind = LockKind::kPessimistic,
                  .primary = terms.primary,
                  .start = terms.start,
                  .ttl_ms = terms.ttl_ms,
                  .for_update = terms.for_update,
                  .min_commit = terms.min_commit};
  if (state.lock) {
    // An older request that comes late takes nothing back.
    if (state.lock->for_update > terms.for_update) lock.primary = state.lock->primary;
    lock.ttl_ms = std::max(lock.ttl_ms, state.lock->ttl_ms);
    lock.for_update = std::max(lock.for_update, state.lock->for_update);
    lock.min_commit = std::max(lock.min_commit, state.lock->min_commit);
  }
  if (!state.lock || !(lock == *state.lock)) locked.lock = std::move(lock);
  return locked;
}

}  // namespace

std::variant<PessimisticLocked, Refusal> DecidePessimisticLock(const PessimisticTerms& terms, ByteView row_key,
                                                               bool must_miss, const KeyState& state) {
  Timestamp as_of = state.newest ? state.newest->commit : Timestamp();
  const bool held = state.lock && state.lock->start == terms.start;
  if (held) as_of = std::max(as_of, state.lock->for_update);
  // Without a lock, a result based on a newer version would hide the conflict from the client.
  const bool would_lock = state.exists() ? !must_miss : !terms.only_if_exists;
  if (!terms.despite_conflict || !would_lock || as_of <= terms.for_update) {
    return LockAsRequested(terms, row_key, must_miss, state);
  }
  PessimisticTerms later = terms;
  later.for_update = as_of;
  if (held) later.primary = state.lock->primary;  // The request is a repeat, or late.
  if (terms.min_commit != Timestamp()) later.min_commit = std::max(terms.min_commit, as_of.Next());
  std::variant<PessimisticLocked, Refusal> decided = LockAsRequested(later, row_key, must_miss, state);
  if (auto* locked = std::get_if<PessimisticLocked>(&decided)) locked->conflict = as_of;
  return decided;
}

}  // namespace orrery::txn
