#include "txn/decide/prewrite.h"

#include <algorithm>
#include <utility>

#include "runtime/base/assert.h"
#include "txn/decide/commit.h"
#include "txn/mvcc/version_key.h"

namespace orrery::txn {
namespace {

using Kind = KeyMutation::Kind;
using Relies = KeyMutation::Relies;

Refusal Refuse(Refusal::Kind kind, const PrewriteTerms& terms, const KeyMutation& mutation) {
  return Refusal{.kind = kind, .row_key = mutation.row_key, .start = terms.start};
}

Refusal Conflict(const PrewriteTerms& terms, const KeyMutation& mutation, const Version& with, Refusal::Reason reason) {
  Refusal refusal = Refuse(Refusal::Kind::kConflict, terms, mutation);
  refusal.reason = reason;
  refusal.conflict_start = with.record.start;
  refusal.conflict_commit = with.commit;
  return refusal;
}

Refusal RolledBack(const PrewriteTerms& terms, const KeyMutation& mutation) {
  Refusal refusal = Refuse(Refusal::Kind::kConflict, terms, mutation);
  refusal.reason = Refusal::Reason::kRolledBack;
  refusal.conflict_start = terms.start;
  refusal.conflict_commit = terms.start;
  return refusal;
}

/// Whether the transaction may write without the pessimistic lock that it once had: nobody committed since it read.
bool MayDoWithoutLock(const PrewriteTerms& terms, const KeyMutation& mutation, const KeyState& state) {
  if (!state.newest) return true;
  return state.newest->commit <= std::max(terms.start, mutation.locked_as_of);
}

std::optional<Refusal> CheckConflicts(const PrewriteTerms& terms, const KeyMutation& mutation, const KeyState& state,
                                      bool locked) {
  if (locked || mutation.relies == Relies::kOthers) return std::nullopt;
  if (mutation.relies == Relies::kLock) {
    if (MayDoWithoutLock(terms, mutation, state)) return std::nullopt;
    return Refuse(Refusal::Kind::kPessimisticLockMissing, terms, mutation);
  }
  if (!state.newest || state.newest->commit <= terms.start) return std::nullopt;
  const bool pessimistic = terms.for_update != Timestamp();
  return Conflict(terms, mutation, *state.newest,
                  pessimistic ? Refusal::Reason::kLateCheck : Refusal::Reason::kOptimistic);
}

std::optional<Refusal> CheckExistence(const PrewriteTerms& terms, const KeyMutation& mutation, const KeyState& state) {
  const bool must_miss = mutation.kind == Kind::kInsert || mutation.kind == Kind::kCheckMissing;
  if (must_miss && state.exists()) return Refuse(Refusal::Kind::kAlreadyExists, terms, mutation);
  if (mutation.assertion == Assertion::kNone) return std::nullopt;
  const bool expected = mutation.assertion == Assertion::kExists;
  if (expected == state.exists()) return std::nullopt;
  Refusal refusal = Refuse(Refusal::Kind::kAssertionFailed, terms, mutation);
  refusal.expected_value = expected;
  if (state.change) refusal.conflict_start = state.change->record.start;
  if (state.change) refusal.conflict_commit = state.change->commit;
  return refusal;
}

LockKind LockKindOf(Kind kind) {
  switch (kind) {
    case Kind::kPut:
    case Kind::kInsert: return LockKind::kPut;
    case Kind::kDelete: return LockKind::kDelete;
    case Kind::kLock:
    case Kind::kCheckUnchanged: return LockKind::kLock;
    case Kind::kCheckMissing: break;
  }
  ORRERY_UNREACHABLE("a check writes no lock");
}

Prewritten NewLock(const PrewriteTerms& terms, const KeyMutation& mutation, const KeyState& state) {
  Prewritten key{.kind = Prewritten::Kind::kNewLock};
  key.lock = LockRecord{.kind = LockKindOf(mutation.kind),
                        .primary = terms.primary,
                        .start = terms.start,
                        .ttl_ms = terms.ttl_ms,
                        .for_update = terms.for_update,
                        .transaction_size = terms.transaction_size,
                        .min_commit = terms.min_commit};
  if (key.lock.kind == LockKind::kPut && mutation.value.size() <= kShortValueMax) key.lock.value = mutation.value;
  if (key.lock.kind == LockKind::kLock) key.lock.last_change = state.last_change;
  if (state.lock) {
    // Readers may have pushed the pessimistic lock, and heartbeats have prolonged it.
    key.had_lock = true;
    key.lock.min_commit = std::max(key.lock.min_commit, state.lock->min_commit);
    key.lock.ttl_ms = std::max(key.lock.ttl_ms, state.lock->ttl_ms);
  }
  key.commit_above = state.newest_record;
  return key;
}

void AddLongValue(ByteView row_key, const LockRecord& lock, Bytes value, RowChanges& rows) {
  if (lock.kind != LockKind::kPut || lock.value) return;
  ORRERY_ASSERT(value.size() > kShortValueMax);
  rows.push_back({.key = VersionKey(row_key, lock.start), .value = std::move(value)});
}

}  // namespace

std::variant<Prewritten, Refusal> DecidePrewrite(const PrewriteTerms& terms, const KeyMutation& mutation,
                                                 const KeyState& state) {
  if (state.fate == KeyState::Fate::kCommitted) {
    return Prewritten{.kind = Prewritten::Kind::kCommitted, .commit = state.commit};
  }
  if (state.fate == KeyState::Fate::kRolledBack) return RolledBack(terms, mutation);
  const bool own = state.lock && state.lock->start == terms.start;
  if (state.lock && !own) {
    if (mutation.relies == Relies::kLock) return Refuse(Refusal::Kind::kPessimisticLockMissing, terms, mutation);
    Refusal refusal = Refuse(Refusal::Kind::kLocked, terms, mutation);
    refusal.lock = state.lock;
    return refusal;
  }
  if (own && state.lock->prewritten()) return Prewritten{.kind = Prewritten::Kind::kKept, .lock = *state.lock};
  // A client that locked the key twice says which answer it relies on.
  const bool locked = own && (mutation.locked_as_of == Timestamp() || mutation.locked_as_of == state.lock->for_update);
  if (std::optional<Refusal> refusal = CheckConflicts(terms, mutation, state, locked)) return *std::move(refusal);
  if (std::optional<Refusal> refusal = CheckExistence(terms, mutation, state)) return *std::move(refusal);
  if (mutation.kind == Kind::kCheckMissing) return Prewritten();
  return NewLock(terms, mutation, state);
}

std::optional<Timestamp> LeastCommit(const PrewriteTerms& terms, const std::vector<Prewritten>& keys,
                                     Timestamp largest_read) {
  Timestamp above = std::max({terms.start, terms.for_update, largest_read});
  Timestamp least = terms.min_commit;
  for (const Prewritten& key : keys) {
    above = std::max(above, key.commit_above);
    least = std::max(least, key.lock.min_commit);
    if (key.kind == Prewritten::Kind::kKept && !key.lock.async_commit) return std::nullopt;
  }
  ORRERY_ASSERT(above < kNewest);
  least = std::max(least, above.Next());
  if (terms.max_commit != Timestamp() && least > terms.max_commit) return std::nullopt;
  return least;
}

RowChanges LockRows(ByteView row_key, const Prewritten& key, Bytes value) {
  ORRERY_ASSERT(key.kind == Prewritten::Kind::kNewLock);
  RowChanges rows;
  rows.push_back(PutLock(row_key, key.lock));
  AddLongValue(row_key, key.lock, std::move(value), rows);
  return rows;
}

RowChanges OnePhaseRows(ByteView row_key, const Prewritten& key, Bytes value, Timestamp commit) {
  ORRERY_ASSERT(key.kind == Prewritten::Kind::kNewLock);
  ORRERY_ASSERT(commit > key.commit_above);
  ORRERY_ASSERT(commit > key.lock.start);
  RowChanges rows;
  const Version version{.commit = commit,
                        .record = {.kind = CommitKindOf(key.lock.kind),
                                   .start = key.lock.start,
                                   .value = key.lock.value,
                                   .last_change = key.lock.last_change}};
  rows.push_back(PutCommit(row_key, version));
  AddLongValue(row_key, key.lock, std::move(value), rows);
  if (key.had_lock) rows.push_back(RemoveLock(row_key));
  return rows;
}

}  // namespace orrery::txn
