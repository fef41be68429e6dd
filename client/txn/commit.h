#pragma once

#include <map>
#include <memory>
#include <span>
#include <vector>

#include "api/timestamp.h"
#include "client/txn/failure.h"
#include "client/txn/lock_resolver.h"

namespace orrery {

/// What all transactions of one client share. Outlives them and the fibers of `behind`.
struct TransactionParts {
  Runtime& runtime;
  PdClient& pd;
  RegionCaller& regions;
  LockResolver& resolver;
  TaskGroup& behind;  ///< For what need not be waited for.
};

/// What is to be committed.
struct CommitPlan {
  Timestamp start;
  Bytes primary;  ///< One of the mutations, and the first that was locked.
  std::map<Bytes, kvrpcpb::Mutation> mutations;
  /// Of a pessimistic transaction: the for-update timestamp under which each key was locked.
  std::map<Bytes, Timestamp> locked;
  bool async_commit = true;
  bool one_phase = true;
  Duration lock_life;  ///< From now on.
  Instant began;       ///< By the client's clock.
  bool frees_space = false;
  bool reserves = false;             ///< As of Transaction::Reserve: keys that begin with a locked one cannot conflict.
  bool avoids_reservations = false;  ///< As of Transaction::AvoidReservations.
  Timestamp latest;                  ///< It conflicts rather than commit later. Zero: any time will do.
};

/// Brings one transaction from its buffer to the answer (Percolator, Peng and Dabek 2010; async and one-phase commit as
/// TiKV has them). Used once; Run suspends.
///
/// Prewrites go to all regions side by side. If all keys lie in one region, that may be all (one phase). If every key
/// was locked under async commit, the transaction is committed by that alone; else by the commit of its primary. The
/// other keys follow behind the answer.
class Commit {
 public:
  /// Requires: the plan has mutations, its primary among them. `parts` outlives it.
  Commit(TransactionParts& parts, CommitPlan plan);

  /// The timestamp that others see it at. After kTimeout, and after whatever failure() names, it had no effect and
  /// never will have. kUnknownOutcome: nobody has told by the deadline; its locks are
  /// then resolved in the background.
  Result<Timestamp> Run(Deadline deadline);
  /// Starts to resolve the pessimistic locks in the background, through the primary. Call it when Run was cancelled,
  /// which leaves the outcome unknown. Does not suspend.
  void ResolveAfterCancellation();
  TransactionFailure failure() const { return failure_; }
  /// Frees the plan's keys and values, in slices. Requires: Run has returned. May suspend.
  void Release();

 private:
  using Route = RegionCaller::Route;

  Result<Timestamp> Decide(Deadline deadline);
  void DecideHow();
  Status Prewrite(Deadline deadline);
  Status PrewritePiece(const Route& route, std::span<const Bytes> keys, Deadline deadline);
  bool AcceptLackOfSpace(std::span<const Bytes> keys, Deadline deadline);
  Status PrewriteChunk(const Route& route, std::span<const Bytes> keys, Deadline deadline);
  kvrpcpb::PrewriteRequest PrewriteRequestFor(std::span<const Bytes> keys) const;
  bool IsUnderReservedKey(const Bytes& key) const;
  void AddPessimistic(std::span<const Bytes> keys, kvrpcpb::PrewriteRequest& request) const;
  /// kOk: prewritten. kBusy: locks are in the way, which were added to `locks`.
  Status TakeAnswer(const kvrpcpb::PrewriteResponse& response, std::vector<kvrpcpb::LockInfo>& locks);
  Result<Timestamp> CommitPrimary(Deadline deadline);
  Status GiveUp(const Status& why, Deadline deadline);
  bool Disown(const Bytes& key, Deadline deadline);
  std::vector<Bytes> LockedKeys() const;
  bool Holds(std::span<const Bytes> keys, const Bytes& key) const;

  TransactionParts& parts_;
  std::shared_ptr<CommitPlan> plan_;
  Timestamp newest_for_update_;  ///< Of the plan's locked keys.
  Deadline lock_patience_;       ///< Until then it waits for others' locks: some time is left to end well.
  Bytes blocked_;                ///< A key that was still locked by others then, or at which it gave way.
  Status gave_way_;              ///< kConflict once it has, to a younger transaction.
  bool async_ = false;
  bool one_phase_ = false;
  Timestamp minimum_;  ///< No commit at or below it, where a store chooses the timestamp.
  bool tried_one_phase_ = false;
  bool asked_ = false;           ///< Some prewrite may have had its effect.
  bool fell_back_ = false;       ///< Some key was locked in the ordinary way: only the primary's commit commits.
  Timestamp greatest_;           ///< Of the least timestamps that stores allow.
  Timestamp known_commit_;       ///< Committed by a prewrite itself, or by others who found all keys locked.
  bool found_own_lock_ = false;  ///< By Disown.
  TransactionFailure failure_ = TransactionFailure::kNone;
};

/// What `key` knows of the transaction that began at `start`. If that has not come there, it never will. Suspends.
Result<kvrpcpb::CheckSecondaryLocksResponse> SettleKey(RegionCaller& regions, Timestamp start, const Bytes& key,
                                                       Deadline deadline);
/// Rolls back keys of a transaction, whatever has become of their locks. Suspends.
Status RollBack(RegionCaller& regions, Timestamp start, std::vector<Bytes> keys, Deadline deadline);
/// Starts RollBack in the background. Locks that it fails to remove expire. Does not suspend.
void RollBackBehind(TransactionParts& parts, Timestamp start, std::vector<Bytes> keys);

}  // namespace orrery
