#include "faults/trace/answer_audit.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/trace/key_text.h"
#include "faults/trace/promise_ledger.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {

void AnswerAudit::OnLock(ByteView key, const txn::LockRecord& lock) {
  locks_.erase(locks_.begin(), locks_.upper_bound(versions_.collectable()));
  LockHistory& history = locks_[lock.start][Bytes(key)];
  history.was_prewritten |= lock.prewritten();
  history.may_end_without_record |= lock.primary != key && !lock.async_commit;
  history.for_update = std::max(history.for_update, lock.for_update);
  history.min_commit = std::max(history.min_commit, lock.min_commit);
  history.longest_ttl_ms = std::max(history.longest_ttl_ms, lock.ttl_ms);
  history.last_ttl_ms = lock.ttl_ms;
  if (lock.async_commit) history.async_min_commit = lock.min_commit;
}

void AnswerAudit::OnUnlock(ByteView key) {
  if (const auto found = acknowledged_.find(key); found != acknowledged_.end()) acknowledged_.erase(found);
}

bool AnswerAudit::Knows(Timestamp start, const Keys& keys) const {
  return start > versions_.collectable() &&
         std::ranges::none_of(keys, [this](const Bytes& key) { return versions_.IsExempt(key); });
}

AnswerAudit::LockHistory AnswerAudit::HistoryOf(Timestamp start, ByteView key) const {
  const auto locks = locks_.find(start);
  if (locks == locks_.end()) return {};
  const auto found = locks->second.find(key);
  return found == locks->second.end() ? LockHistory() : found->second;
}

void AnswerAudit::OnLocked(Timestamp start, const Keys& keys, Timestamp for_update) {
  if (!Knows(start, keys)) return;
  for (const Bytes& key : keys) {
    if (HistoryOf(start, key).for_update >= for_update) continue;
    Report("lock", key, start, "is locked as of " + ToString(for_update) + ", but it never had such a lock");
  }
}

void AnswerAudit::OnFoundPrewritten(Timestamp start, const Keys& keys) {
  if (!Knows(start, keys)) return;
  for (const Bytes& key : keys) {
    if (!HistoryOf(start, key).was_prewritten) Report("lock", key, start, "is prewritten, but it never was");
  }
}

void AnswerAudit::OnPrewritten(Timestamp start, const Keys& keys, Timestamp min_commit) {
  if (keys.empty() || !Knows(start, keys)) return;
  OnFoundPrewritten(start, keys);
  ++prewrites_;
  Timestamp largest;
  bool is_async = true;
  for (const Bytes& key : keys) {
    const Timestamp own = HistoryOf(start, key).async_min_commit;
    is_async &= own != Timestamp();
    largest = std::max(largest, own);
    const txn::LockRecord* const lock = versions_.UndecidedLock(key);
    if (lock != nullptr && lock->start == start && lock->prewritten()) acknowledged_.try_emplace(key, prewrites_);
  }
  // Whoever resolves the locks computes the commit timestamp from them, and must get the client's.
  const Timestamp expected = is_async ? largest : Timestamp();
  if (min_commit == expected) return;
  Report("lock", keys.front(), start,
         fmt::format("has min_commit_ts {}, but its locks give {}", min_commit.value(), expected.value()));
}

void AnswerAudit::OnAlive(Timestamp start, const Bytes& key, uint64_t ttl_ms, Timestamp min_commit) {
  if (!Knows(start, {key})) return;
  const LockHistory history = HistoryOf(start, key);
  if (history.longest_ttl_ms >= ttl_ms && history.min_commit >= min_commit) return;
  Report("lock", key, start,
         fmt::format("has a ttl of {} ms and min_commit_ts {}, but its lock had at most {} ms and {}", ttl_ms,
                     min_commit.value(), history.longest_ttl_ms, history.min_commit.value()));
}

/// The time is the request's. The TTL is the lock's, which RequestAudit has compared with the requests for it.
void AnswerAudit::OnExpired(Timestamp start, const Bytes& key, Timestamp now, bool is_forced) {
  if (!Knows(start, {key})) return;
  const LockHistory history = HistoryOf(start, key);
  const uint64_t age_ms = PhysicalMs(std::max(now, start)) - PhysicalMs(start);
  if (history.async_min_commit != Timestamp() && !is_forced) {
    Report("outcome", key, start, "has expired, but only its other keys can end an async commit");
  } else if (now != txn::kNewest && age_ms <= history.last_ttl_ms) {
    Report("outcome", key, start,
           fmt::format("has expired after {} ms, but its ttl was {} ms", age_ms, history.last_ttl_ms));
  }
}

void AnswerAudit::OnOutcome(Timestamp start, const Keys& keys, Timestamp outcome) {
  const auto bears_out = [&](const Bytes& key) {
    return versions_.OutcomeOn(key, start) == outcome || versions_.IsExempt(key);
  };
  if (keys.empty() || std::ranges::any_of(keys, bears_out)) return;
  const std::string told = outcome == Timestamp() ? "rolled back" : "committed with commit_ts " + ToString(outcome);
  Report("outcome", keys.front(), start, "is " + told + ", but there is no such record");
}

bool AnswerAudit::IsCommitted(Timestamp start, const Keys& keys) const {
  return std::ranges::any_of(
      keys, [&](const Bytes& key) { return versions_.OutcomeOn(key, start).value_or(Timestamp()) != Timestamp(); });
}

void AnswerAudit::OnCommitted(Timestamp start, const Keys& keys) {
  for (const Bytes& key : keys) {
    if (versions_.OutcomeOn(key, start).value_or(Timestamp()) != Timestamp()) continue;
    Report("outcome", key, start, "is committed, but there is no such record");
  }
}

void AnswerAudit::OnRolledBack(Timestamp start, const Keys& keys) {
  if (!Knows(start, keys)) return;
  for (const Bytes& key : keys) {
    const std::optional<Timestamp> outcome = versions_.OutcomeOn(key, start);
    const txn::LockRecord* const lock = versions_.UndecidedLock(key);
    if (outcome.value_or(Timestamp()) != Timestamp()) {
      Report("outcome", key, start, "is rolled back, but it has committed");
    } else if (lock != nullptr && lock->start == start) {
      Report("outcome", key, start, "is rolled back, but its lock remains");
    } else if (!outcome && !HistoryOf(start, key).may_end_without_record) {
      Report("outcome", key, start, "is rolled back, but no record bars a late prewrite");
    }
  }
}

template <class Visit>
void AnswerAudit::VisitLocksInTheWay(const Arrival& arrival, const std::pair<Bytes, Bytes>& range, Timestamp at,
                                     const Visit& visit) const {
  const auto& [begin, end] = range;
  for (auto each = acknowledged_.lower_bound(begin); each != acknowledged_.end() && (end.empty() || each->first < end);
       ++each) {
    const txn::LockRecord* const lock = versions_.UndecidedLock(each->first);
    if (lock == nullptr || each->second > arrival.prewrites) continue;
    const bool changes = lock->kind == txn::LockKind::kPut || lock->kind == txn::LockKind::kDelete;
    if (changes && lock->start < at && lock->min_commit <= at) visit(each->first, *lock);
  }
}

/// A region that has collected nothing may answer older reads, at a store that has not heard of the safe point yet.
void AnswerAudit::CheckKept(const char* kind, const Arrival& arrival, ByteView key, Timestamp at) {
  const Timestamp collectable = versions_.CollectableAt(key, arrival.garbage_commands);
  if (at >= collectable || at == Timestamp() || versions_.IsExempt(key)) return;
  report_(PromiseLedger::kInvariant,
          fmt::format("{}: version {} is read, but versions may have been collected up to {}", TracedKey(key),
                      at.value(), collectable.value()),
          kind);
}

void AnswerAudit::OnRead(const Arrival& arrival, const VersionAudit::Read& read) {
  for (const auto& range : read.ranges) {
    if (!range.second.empty() && range.first >= range.second) continue;
    CheckKept("read", arrival, range.first, read.at);
    VisitLocksInTheWay(arrival, range, read.at, [&](const Bytes& key, const txn::LockRecord& lock) {
      const bool is_known = read.resolved_locks.contains(lock.start) || read.committed_locks.contains(lock.start);
      if (is_known || read.blocked.contains(key)) return;
      Report("read", key, lock.start,
             fmt::format("does not concern {} at version {}, but its lock may commit by then", read.method,
                         read.at.value()));
    });
  }
}

bool AnswerAudit::MayCommitBy(const txn::LockRecord& lock, Timestamp at) const {
  const auto is_waiting = [&](const Bytes& key) {
    const txn::LockRecord* const present = versions_.UndecidedLock(key);
    return present != nullptr && present->start == lock.start && present->prewritten() &&
           present->primary == lock.primary && HistoryOf(lock.start, key).min_commit <= at;
  };
  return is_waiting(lock.primary) &&
         std::ranges::all_of(versions_.UndecidedLock(lock.primary)->secondaries, is_waiting);
}

void AnswerAudit::OnChanges(const Arrival& arrival, const VersionAudit::Changes& changes) {
  CheckKept("feed", arrival, changes.range.first, changes.from);
  VisitLocksInTheWay(arrival, changes.range, changes.to, [&](const Bytes& key, const txn::LockRecord& lock) {
    if (!MayCommitBy(lock, changes.to)) return;  // The store may have asked its primary.
    Report("feed", key, lock.start,
           fmt::format("changes nothing up to {}, but its lock may commit by then", changes.to.value()));
  });
}

void AnswerAudit::Report(const char* kind, ByteView key, Timestamp start, const std::string& text) {
  if (versions_.IsExempt(key)) return;
  report_(PromiseLedger::kInvariant,
          fmt::format("{}: an answer says that start_ts {} {}", TracedKey(key), start.value(), text), kind);
}

}  // namespace orrery::faults
