#pragma once

#include <map>
#include <variant>
#include <vector>

#include "txn/deadlocks.h"
#include "txn/decide/commit.h"
#include "txn/decide/pessimistic.h"
#include "txn/decide/prewrite.h"
#include "txn/decide/status.h"
#include "txn/leaders.h"

namespace orrery::txn {

/// What a command has done, or why it did nothing at all.
template <class T>
using Decided = std::variant<T, Refusal>;

struct PrewriteAnswer {
  /// One for each key that is locked by others, or one of another kind. Not empty: nothing was written.
  std::vector<Refusal> refusals;
  /// Zero: not by async commit. Else the transaction commits at the greatest of these of all its requests.
  Timestamp min_commit;
  Timestamp one_phase_commit;  ///< Not zero: the transaction is committed.
};

struct CommitAnswer {
  std::optional<Refusal> refusal;  ///< Nothing was committed.
  Timestamp commit;                ///< Of a repeat, perhaps another than asked for.
};

struct KeyToLock {
  Bytes row_key;
  bool must_miss = false;  ///< It must have no value.
};
struct LockedKey {
  bool exists = false;
  Bytes value;         ///< If it was asked for, or there was a conflict.
  Timestamp conflict;  ///< PessimisticLocked::conflict
};
struct LockAnswer {
  std::optional<Refusal> refusal;  ///< Nothing was locked.
  std::vector<LockedKey> keys;     ///< In the order of the request.
};
struct LockRequest {
  PessimisticTerms terms;
  std::vector<KeyToLock> keys;  ///< None is named twice.
  bool return_values = false;
  Instant wait_until = Instant::Min();  ///< For the locks of others.
  Bytes tag = {};                       ///< Refusal::Wait::tag
};

/// What the secondaries of an async-commit transaction say of it.
struct SecondariesStatus {
  bool rolled_back = false;                         ///< It is, or will be: one of the keys can never be prewritten.
  Timestamp commit;                                 ///< Not zero: it is committed.
  std::vector<std::pair<Bytes, LockRecord>> locks;  ///< If it is neither: of all keys.
};

/// The ends of transactions, by start: their commit timestamps; zero: rolled back.
using Fates = std::map<Timestamp, Timestamp>;

/// Transactional commands on the keys of one region that this store leads: reads, decides (txn/decide/), proposes. Each
/// may be repeated at any time. Keys are row keys; each command takes a region and the keys that it must hold.
///
/// All functions suspend. Errors say that nothing was done, but for kUnknownOutcome: kNotLeader, kEpochNotMatch, kBusy,
/// kTimeout, kTooLarge, kUnavailable (ask again at once); and kCorruption: the store cannot go on. kNotFound: the
/// transaction is so old that its traces may have been removed. Nobody knows what became of it.
class Commands {
 public:
  /// Both outlive it.
  Commands(Runtime& runtime, Leaders& leaders, Deadlocks& deadlocks)
      : runtime_(runtime), leaders_(leaders), deadlocks_(deadlocks) {}

  /// Requires: no key is named twice.
  Result<PrewriteAnswer> Prewrite(RegionId region, const PrewriteTerms& terms, std::vector<KeyMutation> mutations,
                                  Deadline deadline);
  Result<CommitAnswer> Commit(RegionId region, const CommitTerms& terms, const std::vector<Bytes>& keys,
                              Deadline deadline);

  /// Locks all keys or none, and waits for the locks of others.
  Result<LockAnswer> Lock(RegionId region, const LockRequest& request, Deadline deadline);
  /// Removes pessimistic locks that were taken as of `for_update` or before.
  Status Unlock(RegionId region, Timestamp start, Timestamp for_update, const std::vector<Bytes>& keys,
                Deadline deadline);
  /// Keeps a transaction alive; answers its lock.
  Result<Decided<TransactionStatus>> Heartbeat(RegionId region, Timestamp start, uint64_t ttl_ms, Timestamp min_commit,
                                               const Bytes& primary, Deadline deadline);

  /// The transaction never commits at the keys.
  Result<std::optional<Refusal>> RollBack(RegionId region, Timestamp start, const std::vector<Bytes>& keys,
                                          Deadline deadline);
  /// The same for one key, but only if its lock has expired by `now`. kLocked: it has not.
  Result<std::optional<Refusal>> Cleanup(RegionId region, Timestamp start, Timestamp now, const Bytes& key,
                                         Deadline deadline);
  Result<Decided<TransactionStatus>> CheckStatus(RegionId region, const StatusTerms& terms, const Bytes& primary,
                                                 Deadline deadline);
  Result<SecondariesStatus> CheckSecondaries(RegionId region, Timestamp start, const std::vector<Bytes>& keys,
                                             Deadline deadline);

  /// Ends the locks that the transactions in `fates` have at `keys`. Other locks stay.
  Result<std::optional<Refusal>> Resolve(RegionId region, const Fates& fates, const std::vector<Bytes>& keys,
                                         Deadline deadline);

 private:
  struct Prewriting;
  Status DecideKeys(Prewriting& prewriting) const;
  Result<PrewriteAnswer> CommitAtOnce(Prewriting& prewriting, Timestamp commit, Deadline deadline);
  Result<PrewriteAnswer> WriteLocks(Prewriting& prewriting, std::optional<Timestamp> least_commit, Deadline deadline);

  struct Locking;
  Result<LockAnswer> TryLock(Locking& locking, RegionId region, const LockRequest& request, Deadline deadline);

  Runtime& runtime_;
  Leaders& leaders_;
  Deadlocks& deadlocks_;
};

}  // namespace orrery::txn
