#include "txn/decide/commit.h"

#include "runtime/base/assert.h"

namespace orrery::txn {

CommitKind CommitKindOf(LockKind kind) {
  switch (kind) {
    case LockKind::kPut: return CommitKind::kPut;
    case LockKind::kDelete: return CommitKind::kDelete;
    case LockKind::kLock: return CommitKind::kLock;
    case LockKind::kPessimistic: break;
  }
  ORRERY_UNREACHABLE("a pessimistic lock was not prewritten");
}

std::variant<Committed, Refusal> DecideCommit(const CommitTerms& terms, ByteView row_key, const CommitFacts& facts) {
  ORRERY_ASSERT(terms.commit > terms.start);
  Refusal refusal{.kind = Refusal::Kind::kLockMissing, .row_key = Bytes(row_key), .start = terms.start};
  const bool own = facts.lock && facts.lock->start == terms.start;
  if (!own || !facts.lock->prewritten()) {
    if (facts.fate == KeyState::Fate::kCommitted) return Committed{.rows = {}, .commit = facts.commit};
    return refusal;
  }
  const LockRecord& lock = *facts.lock;
  if (terms.commit < lock.min_commit) {
    refusal.kind = Refusal::Kind::kCommitTooEarly;
    refusal.conflict_commit = terms.commit;
    refusal.min_commit = lock.min_commit;
    return refusal;
  }
  CommitRecord record{
      .kind = CommitKindOf(lock.kind), .start = lock.start, .value = lock.value, .last_change = lock.last_change};
  // Without a conflict check, a lock may be committed below the change that its prewrite saw.
  if (record.last_change && record.last_change->commit >= terms.commit) record.last_change.reset();
  const bool taken = facts.at_commit && facts.at_commit->record.kind != CommitKind::kRollback;
  if (taken || terms.commit <= lock.for_update) {
    refusal.kind = Refusal::Kind::kBadRequest;
    refusal.text = "commit timestamp " + ToString(terms.commit) + " was not taken after the transaction's prewrite";
    return refusal;
  }
  // Another transaction began at this very timestamp and was rolled back here. That has to be remembered.
  record.overlapped_rollback = facts.at_commit.has_value();
  Committed committed{.rows = {}, .commit = terms.commit};
  committed.rows.push_back(PutCommit(row_key, Version{.commit = terms.commit, .record = std::move(record)}));
  committed.rows.push_back(RemoveLock(row_key));
  return committed;
}

}  // namespace orrery::txn
