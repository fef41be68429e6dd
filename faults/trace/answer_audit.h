#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "faults/trace/trace_writer.h"
#include "faults/trace/version_audit.h"

namespace orrery::faults {

/// Compares what a store tells a client about a transaction with the locks and records that were really applied, when
/// the answer leaves. A wrong answer thus fails the run even if no later request depends on it. Violates
/// PromiseLedger::kInvariant, with the kinds "lock", "outcome", "read" and "feed".
///
/// The logs may move on between a decision and its answer, so an answer is held only to what cannot be undone. Keys are
/// row keys. Nothing suspends.
class AnswerAudit {
 public:
  using Keys = std::vector<Bytes>;

  /// `versions` outlives it.
  AnswerAudit(ViolationSink report, const VersionAudit& versions) : report_(std::move(report)), versions_(versions) {}

  // ---- Changes, as VersionAudit is told of them. ----

  void OnLock(ByteView key, const txn::LockRecord& lock);
  void OnUnlock(ByteView key);

  // ---- Answers. `start` names the transaction. ----

  /// All keys were locked as of `for_update` or later.
  void OnLocked(Timestamp start, const Keys& keys, Timestamp for_update);
  /// All keys were prewritten. `min_commit` is the largest min_commit_ts of their locks if all are of an async commit,
  /// and otherwise zero. From now on readers must respect the locks.
  void OnPrewritten(Timestamp start, const Keys& keys, Timestamp min_commit);
  /// All keys were prewritten, and no more is said.
  void OnFoundPrewritten(Timestamp start, const Keys& keys);
  /// The key's lock lives for at least `ttl_ms`, and commits at `min_commit` or later.
  void OnAlive(Timestamp start, const Bytes& key, uint64_t ttl_ms, Timestamp min_commit);
  /// The key's lock was removed because it had expired at `now`. That ends an async commit only if it `is_forced`.
  void OnExpired(Timestamp start, const Bytes& key, Timestamp now, bool is_forced);
  /// One of the keys has a record of this outcome: the commit timestamp, or zero for a rollback.
  void OnOutcome(Timestamp start, const Keys& keys, Timestamp outcome);
  /// All keys are committed.
  void OnCommitted(Timestamp start, const Keys& keys);
  /// No key is locked or committed, and none can be committed later.
  void OnRolledBack(Timestamp start, const Keys& keys);
  /// Whether one of the keys has a commit record of the transaction.
  bool IsCommitted(Timestamp start, const Keys& keys) const;

  // ---- Reads. They are held to what had been promised when they arrived. ----

  struct Arrival {
    uint64_t prewrites = 0;  ///< How many had been acknowledged.
    uint64_t garbage_commands = 0;
  };
  Arrival Now() const { return {.prewrites = prewrites_, .garbage_commands = versions_.garbage_commands()}; }
  void OnRead(const Arrival& arrival, const VersionAudit::Read& read);
  void OnChanges(const Arrival& arrival, const VersionAudit::Changes& changes);

 private:
  /// The accumulated history of one transaction's lock on one key.
  struct LockHistory {
    bool was_prewritten = false;
    bool may_end_without_record = false;
    Timestamp for_update;  ///< The largest, like the next two.
    Timestamp min_commit;
    uint64_t longest_ttl_ms = 0;
    uint64_t last_ttl_ms = 0;
    Timestamp async_min_commit;  ///< Zero unless it was of an async commit.
  };
  using Locks = std::map<Bytes, LockHistory, std::less<>>;

  /// False if the history of the transaction's locks is no longer kept, or a key is exempt.
  bool Knows(Timestamp start, const Keys& keys) const;
  /// An empty one if there was no such lock.
  LockHistory HistoryOf(Timestamp start, ByteView key) const;
  /// Calls `visit(key, lock)` for each lock in `range` whose prewrite was acknowledged before `arrival`, and that may
  /// change its key at or before `at`.
  template <class Visit>
  void VisitLocksInTheWay(const Arrival& arrival, const std::pair<Bytes, Bytes>& range, Timestamp at,
                          const Visit& visit) const;
  /// Whether nothing in the logs keeps the transaction of `lock` from committing at or before `at`.
  bool MayCommitBy(const txn::LockRecord& lock, Timestamp at) const;
  void CheckKept(const char* kind, const Arrival& arrival, ByteView key, Timestamp at);
  void Report(const char* kind, ByteView key, Timestamp start, const std::string& text);

  ViolationSink report_;
  const VersionAudit& versions_;
  std::map<Timestamp, Locks> locks_;  ///< By start timestamp. Dropped once it is collectable.
  uint64_t prewrites_ = 0;
  std::map<Bytes, uint64_t, std::less<>> acknowledged_;  ///< Present locks, with the count of prewrites by then.
};

}  // namespace orrery::faults
