#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/overlap.h"
#include "runtime/runtime.h"
#include "txn/commands.h"

// First phase of a commit. The order of steps is that of docs/internals/architecture.md, "Transactions": latches,
// reading and deciding; then, without suspending, the commit timestamp and the locks in memory; then the rows and the
// proposal.

namespace orrery::txn {
namespace {

using Kind = Prewritten::Kind;

/// Who looks whether a key has a value is a reader: later commits must not have been before it.
bool Reads(const KeyMutation& mutation) {
  return mutation.kind == KeyMutation::Kind::kInsert || mutation.kind == KeyMutation::Kind::kCheckMissing ||
         mutation.assertion != Assertion::kNone;
}

/// What must be true of a key that a prewrite locks.
void AssertMayLock(const PrewriteTerms& terms, const KeyMutation& mutation, const KeyState& state,
                   const LockRecord& lock) {
  ORRERY_ASSERT(state.fate == KeyState::Fate::kOpen);
  ORRERY_ASSERT(mutation.kind != KeyMutation::Kind::kInsert || !state.exists());
  if (state.lock) {
    ORRERY_ASSERT(state.lock->start == terms.start && !state.lock->prewritten());
    ORRERY_ASSERT(lock.min_commit >= state.lock->min_commit);
    ORRERY_ASSERT(lock.ttl_ms >= state.lock->ttl_ms);
  } else if (state.newest && mutation.relies != KeyMutation::Relies::kOthers) {
    ORRERY_ASSERT(state.newest->commit <= std::max(terms.start, mutation.locked_as_of));
  }
}

/// What must be true of a commit timestamp that the store has chosen.
void AssertMayCommitAt(Timestamp commit, const PrewriteTerms& terms, const std::vector<Prewritten>& keys) {
  ORRERY_ASSERT(commit > terms.start && commit > terms.for_update);
  ORRERY_ASSERT(commit >= terms.min_commit);
  ORRERY_ASSERT(terms.max_commit == Timestamp() || commit <= terms.max_commit);
  for (const Prewritten& key : keys) ORRERY_ASSERT(commit > key.commit_above && commit >= key.lock.min_commit);
}

}  // namespace

struct Commands::Prewriting {
  const PrewriteTerms& terms;
  std::vector<KeyMutation>& mutations;
  Turn turn;
  std::vector<Prewritten> keys;  ///< One for each mutation, unless there are refusals.
  std::vector<Refusal> refusals;

  bool Any(Kind kind) const {
    return std::any_of(keys.begin(), keys.end(), [&](const Prewritten& key) { return key.kind == kind; });
  }
  /// A refusal claims that no earlier copy of the request committed. kNotFound if the record that would tell, at or
  /// after min_commit, may have been collected.
  Status CheckNeverCommitted() const {
    return terms.min_commit <= turn.garbage().removed ? turn.CheckRemembered(terms.start) : Status::Ok();
  }
  std::vector<Bytes> NewKeys() const {
    std::vector<Bytes> row_keys;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (keys[i].kind == Kind::kNewLock) row_keys.push_back(mutations[i].row_key);
    }
    return row_keys;
  }
  /// Uses up `keys`, and the values of `mutations`. Errors of Turn::Apply. Suspends.
  Status WriteNewKeys(FunctionRef<RowChanges(ByteView, const Prewritten&, Bytes)> rows_of, Deadline deadline) {
    std::vector<RowChange> rows;
    rows.reserve(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      if (keys[i].kind != Kind::kNewLock) continue;
      YieldAfterWork(WorkOfBytes(mutations[i].value.size()));
      const Prewritten key = std::move(keys[i]);
      for (RowChange& row : rows_of(mutations[i].row_key, key, std::move(mutations[i].value)))
        rows.push_back(std::move(row));
    }
    return turn.Apply(rows, deadline);
  }
};

Result<PrewriteAnswer> Commands::Prewrite(RegionId region, const PrewriteTerms& terms,
                                          std::vector<KeyMutation> mutations, Deadline deadline) {
  std::vector<Bytes> row_keys;
  row_keys.reserve(mutations.size());
  for (const KeyMutation& mutation : mutations) {
    YieldAfterWork();
    row_keys.push_back(mutation.row_key);
  }
  if (std::any_of(mutations.begin(), mutations.end(), Reads)) {
    leaders_.lock_table().Raise(std::max(terms.start, terms.for_update));
  }
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders_.BeginLocking(region, std::move(row_keys), deadline));
  if (terms.async_commit || terms.one_phase) leaders_.CoverUntimedReads(turn, deadline);
  Prewriting prewriting{.terms = terms, .mutations = mutations, .turn = std::move(turn), .keys = {}, .refusals = {}};
  ORRERY_RETURN_IF_ERROR(DecideKeys(prewriting));
  // Nothing suspends from here until the keys are locked in memory.
  ORRERY_RETURN_IF_ERROR(prewriting.turn.Check());
  if (!prewriting.refusals.empty()) {
    ORRERY_RETURN_IF_ERROR(prewriting.CheckNeverCommitted());
    Refusal& first = prewriting.refusals.front();
    if (first.kind == Refusal::Kind::kPessimisticLockMissing && terms.start <= prewriting.turn.garbage().safe) {
      // The garbage collector removes such locks.
      first = Refusal{.kind = Refusal::Kind::kTooOld, .row_key = first.row_key, .start = terms.start};
      first.min_commit = prewriting.turn.garbage().safe;
    }
    ORRERY_RETURN_IF_ERROR(prewriting.turn.Apply({}, deadline));
    return PrewriteAnswer{.refusals = std::move(prewriting.refusals)};
  }
  for (const Prewritten& key : prewriting.keys) {
    if (key.kind != Kind::kCommitted) continue;
    ORRERY_RETURN_IF_ERROR(prewriting.turn.Apply({}, deadline));
    return PrewriteAnswer{.min_commit = terms.async_commit && !terms.one_phase ? key.commit : Timestamp(),
                          .one_phase_commit = terms.one_phase ? key.commit : Timestamp()};
  }
  const bool anew = prewriting.Any(Kind::kNewLock) || prewriting.Any(Kind::kChecked);
  if (anew && terms.start <= prewriting.turn.garbage().safe) {
    // It has no lock yet and will get none. But it may have been committed so long ago that no trace is left.
    ORRERY_RETURN_IF_ERROR(prewriting.CheckNeverCommitted());
    Refusal refusal{.kind = Refusal::Kind::kTooOld, .row_key = mutations.front().row_key, .start = terms.start};
    refusal.min_commit = prewriting.turn.garbage().safe;
    return PrewriteAnswer{.refusals = {std::move(refusal)}};
  }
  std::optional<Timestamp> least_commit;
  const bool chooses = (terms.async_commit || terms.one_phase) && leaders_.MayChooseCommits(prewriting.turn);
  if (chooses) {
    least_commit = LeastCommit(terms, prewriting.keys, leaders_.lock_table().largest_read());
    if (least_commit) AssertMayCommitAt(*least_commit, terms, prewriting.keys);
  }
  if (!terms.one_phase) return WriteLocks(prewriting, least_commit, deadline);
  if (least_commit && !prewriting.Any(Kind::kKept)) return CommitAtOnce(prewriting, *least_commit, deadline);
  if (terms.one_phase_only && chooses) return Status(StatusCode::kConflict, "it is too late for the commit");
  if (terms.one_phase_only) return Status(StatusCode::kUnavailable, "the store cannot choose a commit timestamp yet");
  return WriteLocks(prewriting, std::nullopt, deadline);  // Clients expect that, even if they also allow async commit.
}

/// Suspends.
Status Commands::DecideKeys(Prewriting& prewriting) const {
  std::optional<Refusal> failed_assertion;
  const auto read = [&](const KeyMutation& mutation) {
    return ReadKeyState(prewriting.turn.snapshot(), mutation.row_key, prewriting.terms.start);
  };
  ORRERY_ASSIGN_OR_RETURN(auto states, ReadOverlapped<KeyState>(runtime_.domain, prewriting.mutations, read));
  prewriting.keys.reserve(states.size());
  for (size_t i = 0; i < states.size(); ++i) {
    YieldAfterWork();
    const KeyMutation& mutation = prewriting.mutations[i];
    const KeyState state = std::move(states[i]);
    std::variant<Prewritten, Refusal> decided = DecidePrewrite(prewriting.terms, mutation, state);
    if (Prewritten* key = std::get_if<Prewritten>(&decided)) {
      if (key->kind == Kind::kNewLock) AssertMayLock(prewriting.terms, mutation, state, key->lock);
      prewriting.keys.push_back(std::move(*key));
      continue;
    }
    Refusal& refusal = std::get<Refusal>(decided);
    if (refusal.kind == Refusal::Kind::kAssertionFailed) {
      // What the client believed may be wrong only because somebody came first, which then is what it has to know.
      if (!failed_assertion) failed_assertion = std::move(refusal);
      continue;
    }
    const bool locked = refusal.kind == Refusal::Kind::kLocked;
    // All locks that stand in the way are told at once; anything else ends the transaction's attempt.
    if (!locked) prewriting.refusals.clear();
    prewriting.refusals.push_back(std::move(refusal));
    if (!locked) return Status::Ok();
  }
  if (failed_assertion && prewriting.refusals.empty()) prewriting.refusals.push_back(*std::move(failed_assertion));
  return Status::Ok();
}

/// One-phase commit: versions instead of locks.
Result<PrewriteAnswer> Commands::CommitAtOnce(Prewriting& prewriting, Timestamp commit, Deadline deadline) {
  for (size_t i = 0; i < prewriting.keys.size(); ++i) {
    const KeyMutation& mutation = prewriting.mutations[i];
    if (prewriting.keys[i].kind != Kind::kNewLock) continue;
    // Whoever writes the key next must not commit earlier. That takes a record only if the commit is ahead of the time.
    if (mutation.kind == KeyMutation::Kind::kCheckUnchanged && leaders_.IsVisible(commit)) {
      leaders_.lock_table().Raise(commit.Previous());
      prewriting.keys[i].kind = Kind::kChecked;
    }
  }
  const LockTable::Hold in_memory = leaders_.lock_table().Lock(prewriting.NewKeys(), commit);
  const auto rows_of = [commit](ByteView row_key, const Prewritten& key, Bytes value) {
    return OnePhaseRows(row_key, key, std::move(value), commit);
  };
  ORRERY_RETURN_IF_ERROR(prewriting.WriteNewKeys(rows_of, deadline));
  return PrewriteAnswer{.one_phase_commit = commit};
}

Result<PrewriteAnswer> Commands::WriteLocks(Prewriting& prewriting, std::optional<Timestamp> least_commit,
                                            Deadline deadline) {
  const PrewriteTerms& terms = prewriting.terms;
  const bool any_new = prewriting.Any(Kind::kNewLock);
  PrewriteAnswer answer;
  bool ordinary = any_new && !least_commit;
  for (size_t i = 0; i < prewriting.keys.size(); ++i) {
    Prewritten& key = prewriting.keys[i];
    if (key.kind == Kind::kKept) {
      // A repeat gets the first answer: others may have concluded from it when the transaction is committed.
      ordinary |= !key.lock.async_commit;
      answer.min_commit = std::max(answer.min_commit, key.lock.min_commit);
      continue;
    }
    if (key.kind != Kind::kNewLock) continue;
    const Bytes& row_key = prewriting.mutations[i].row_key;
    if (least_commit) {
      key.lock.async_commit = true;
      key.lock.min_commit = *least_commit;
      if (row_key == terms.primary) key.lock.secondaries = terms.secondaries;
    }
  }
  LockTable::Hold in_memory;
  if (least_commit && any_new) in_memory = leaders_.lock_table().Lock(prewriting.NewKeys(), *least_commit);
  if (least_commit && (any_new || !prewriting.Any(Kind::kKept))) answer.min_commit = *least_commit;
  const auto rows_of = [](ByteView row_key, const Prewritten& key, Bytes value) {
    return LockRows(row_key, key, std::move(value));
  };
  ORRERY_RETURN_IF_ERROR(prewriting.WriteNewKeys(rows_of, deadline));
  if (ordinary) answer.min_commit = Timestamp();
  return answer;
}

}  // namespace orrery::txn
