#include "runtime/base/assert.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/overlap.h"
#include "runtime/runtime.h"
#include "txn/commands.h"
#include "txn/decide/rollback.h"

// How transactions end, by their own clients or by others.

namespace orrery::txn {
namespace {

void Append(RowChanges more, std::vector<RowChange>& rows) {
  for (RowChange& row : more) rows.push_back(std::move(row));
}

/// The lock, and the transaction's fate where it has none. Suspends.
Result<CommitFacts> ReadLockOrFate(const RegionSnapshot& snapshot, Timestamp start, const Bytes& key) {
  CommitFacts facts;
  ORRERY_ASSIGN_OR_RETURN(facts.lock, MvccReader(snapshot).Lock(key));
  if (facts.lock && facts.lock->start == start && facts.lock->prewritten()) return facts;
  ORRERY_ASSIGN_OR_RETURN(const KeyState state, ReadKeyState(snapshot, key, start));
  facts.fate = state.fate;
  facts.commit = state.commit;
  return facts;
}

/// What must be true of a key that a commit reports as committed.
void AssertMayCommit(const CommitTerms& terms, const CommitFacts& facts) {
  if (facts.fate == KeyState::Fate::kCommitted) return;
  ORRERY_ASSERT(facts.lock && facts.lock->start == terms.start && facts.lock->prewritten());
  ORRERY_ASSERT(terms.commit >= facts.lock->min_commit && terms.commit > facts.lock->for_update);
}

/// What must be true of the answer to a question at the primary.
void AssertIsTrue(const TransactionStatus& status, const StatusTerms& terms, const KeyState& state) {
  using Said = TransactionStatus::Kind;
  if (!state.lock || state.lock->start != terms.start) {
    ORRERY_ASSERT(status.kind == (state.fate == KeyState::Fate::kCommitted ? Said::kCommitted : Said::kRolledBack));
  } else if (status.kind == Said::kLocked) {
    const bool is_passed = status.action == TransactionStatus::Action::kPushed && terms.caller != kNewest;
    ORRERY_ASSERT(!is_passed || status.lock->min_commit > terms.caller);
    ORRERY_ASSERT(!status.rows.empty() || status.lock->min_commit == state.lock->min_commit);
  } else {
    ORRERY_ASSERT(status.kind == Said::kRolledBack && !status.rows.empty());
    ORRERY_ASSERT(!state.lock->async_commit || terms.ignore_async_commit);
    const uint64_t age_ms = PhysicalMs(terms.now) - std::min(PhysicalMs(terms.now), PhysicalMs(terms.start));
    ORRERY_ASSERT(terms.now == kNewest || age_ms > state.lock->ttl_ms);
  }
}

}  // namespace

Result<CommitAnswer> Commands::Commit(RegionId region, const CommitTerms& terms, const std::vector<Bytes>& keys,
                                      Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders_.Begin(region, keys, deadline));
  const auto read = [&](const Bytes& key) { return ReadLockOrFate(turn.snapshot(), terms.start, key); };
  ORRERY_ASSIGN_OR_RETURN(auto all, ReadOverlapped<CommitFacts>(runtime_.domain, keys, read));
  CommitTerms actual = terms;
  for (const CommitFacts& facts : all) {
    // Somebody else has committed the transaction: what is left of it must not get another timestamp.
    if (facts.fate == KeyState::Fate::kCommitted) actual.commit = facts.commit;
  }
  ORRERY_RETURN_IF_ERROR(RunOverlapped(runtime_.domain, keys.size(), [&](size_t i) -> Status {
    if (!all[i].lock) return Status::Ok();  // Nothing is written then.
    ORRERY_ASSIGN_OR_RETURN(all[i].at_commit, MvccReader(turn.snapshot()).CommitAt(keys[i], actual.commit));
    return Status::Ok();
  }));
  std::vector<RowChange> rows;
  for (size_t i = 0; i < keys.size(); ++i) {
    YieldAfterWork();
    std::variant<Committed, Refusal> decided = DecideCommit(actual, keys[i], all[i]);
    if (Refusal* refusal = std::get_if<Refusal>(&decided)) {
      if (all[i].fate == KeyState::Fate::kOpen) ORRERY_RETURN_IF_ERROR(turn.CheckRemembered(terms.start));
      if (refusal->kind == Refusal::Kind::kLockMissing && terms.start <= turn.garbage().safe) {
        refusal->min_commit = turn.garbage().safe;  // Lets the reply name the cause.
      }
      ORRERY_RETURN_IF_ERROR(turn.Apply({}, deadline));
      return CommitAnswer{.refusal = std::move(*refusal)};
    }
    AssertMayCommit(actual, all[i]);
    Append(std::move(std::get<Committed>(decided).rows), rows);
  }
  ORRERY_RETURN_IF_ERROR(turn.Apply(rows, deadline));
  return CommitAnswer{.refusal = std::nullopt, .commit = actual.commit};
}

Result<std::optional<Refusal>> Commands::RollBack(RegionId region, Timestamp start, const std::vector<Bytes>& keys,
                                                  Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders_.Begin(region, keys, deadline));
  std::vector<RowChange> rows;
  const auto read = [&](const Bytes& key) { return ReadRemembered(turn, key, start); };
  ORRERY_ASSIGN_OR_RETURN(const auto states, ReadOverlapped<KeyState>(runtime_.domain, keys, read));
  for (size_t i = 0; i < keys.size(); ++i) {
    YieldAfterWork();
    std::variant<RowChanges, Refusal> decided = DecideRollback(start, keys[i], states[i]);
    if (Refusal* refusal = std::get_if<Refusal>(&decided)) {
      ORRERY_RETURN_IF_ERROR(turn.Apply({}, deadline));
      return std::optional<Refusal>(std::move(*refusal));
    }
    ORRERY_ASSERT(states[i].fate != KeyState::Fate::kCommitted);
    Append(std::move(std::get<RowChanges>(decided)), rows);
  }
  ORRERY_RETURN_IF_ERROR(turn.Apply(rows, deadline));
  return std::optional<Refusal>();
}

Result<Decided<TransactionStatus>> Commands::CheckStatus(RegionId region, const StatusTerms& terms,
                                                         const Bytes& primary, Deadline deadline) {
  // The caller passes other locks of the transaction as soon as this one is pushed, and this one may vanish without a
  // trace.
  leaders_.lock_table().Raise(terms.caller);
  ORRERY_ASSIGN_OR_RETURN(Turn turn, leaders_.Begin(region, {primary}, deadline));
  ORRERY_ASSIGN_OR_RETURN(const KeyState state, ReadRemembered(turn, primary, terms.start));
  std::variant<TransactionStatus, Refusal> decided = DecideStatus(terms, primary, state);
  const TransactionStatus* status = std::get_if<TransactionStatus>(&decided);
  if (status != nullptr) AssertIsTrue(*status, terms, state);
  ORRERY_RETURN_IF_ERROR(turn.Apply(status == nullptr ? RowChanges() : status->rows, deadline));
  return decided;
}

}  // namespace orrery::txn
