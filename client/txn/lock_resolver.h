#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "api/keys/keys.h"
#include "api/timestamp.h"
#include "client/txn/region_caller.h"
#include "runtime/fiber/task_group.h"

namespace orrery {

class PdClient;

/// Start timestamps of transactions whose locks one reader need not mind any more. Stores are told with each request.
struct KnownLocks {
  std::set<uint64_t> ignored;    ///< Rolled back, or committed later than the reader reads.
  std::set<uint64_t> committed;  ///< Read as if committed.

  void WriteTo(kvrpcpb::Context& context) const;
};

/// Finds out what became of transactions whose locks are in the way, and removes what they left: a transaction is what
/// its primary key says it is, or for async commit all of its keys together (Percolator; TiKV's async commit). Many
/// fibers may share one; all functions suspend. Errors: kTimeout, or what a store refused.
class LockResolver {
 public:
  /// The references outlive the resolver. What need not be waited for is done in fibers of `behind`.
  /// All locks that it is given belong to `keyspace`.
  LockResolver(RegionCaller& regions, PdClient& pd, TaskGroup& behind, Keyspace keyspace = {})
      : regions_(regions), pd_(pd), behind_(behind), keyspace_(keyspace) {}

  /// Makes way for a read at `reader`. False: some transaction is still alive, try again later.
  Result<bool> ClearForRead(const std::vector<kvrpcpb::LockInfo>& locks, Timestamp reader, KnownLocks& known,
                            Deadline deadline);
  /// Makes way for a lock. False: some transaction is still alive, try again later.
  Result<bool> ClearForWrite(const std::vector<kvrpcpb::LockInfo>& locks, Deadline deadline);
  /// Ends `locks` whatever their TTL: commits them if their transaction has committed, and otherwise rolls it back.
  /// Requires: at least one lock; all have the same start and primary; all or none are pessimistic. kBusy: try again.
  /// kUnknownOutcome: the stores have forgotten the transaction.
  Status ForceResolve(const std::vector<kvrpcpb::LockInfo>& locks, Deadline deadline);
  /// The same for whatever locks like `first` are at `keys`.
  Status ForceResolve(const kvrpcpb::LockInfo& first, std::vector<Bytes> keys, Deadline deadline);

  /// When somebody last heard that a transaction is alive whose lock is in the way. Instant::Min(): never.
  Instant blocked_at() const { return blocked_at_; }

 private:
  /// What became of a transaction.
  struct Fate {
    enum class Kind : uint8_t { kAlive, kCommitted, kRolledBack };
    Kind kind = Kind::kAlive;
    Timestamp commit = {};
    bool pushed = false;  ///< Alive, and it will commit later than the reader reads.
    bool final = true;    ///< False: only a pessimistic lock was given up. The transaction may still go on.
  };

  /// How a primary is asked.
  struct Inquiry {
    Timestamp reader = {};
    bool primary_alone = false;  ///< Some key of an async commit has fallen back to two phases.
    bool forced = false;         ///< Every TTL counts as expired.
    int hops = 0;                ///< Primaries so far that named yet another primary.
  };

  template <class Request>
  Request NewRequest() const;
  Result<Fate> FateOf(const kvrpcpb::LockInfo& lock, Timestamp reader, Deadline deadline);
  Result<Fate> AskPrimary(const kvrpcpb::LockInfo& lock, Inquiry inquiry, Deadline deadline);
  Result<Fate> FollowPrimary(const kvrpcpb::LockInfo& named, Inquiry inquiry, Deadline deadline);
  Result<Fate> FateByError(const kvrpcpb::KeyError& error, const kvrpcpb::LockInfo& lock, bool expired);
  Result<Fate> AskSecondaries(const kvrpcpb::LockInfo& lock, const kvrpcpb::LockInfo& primary, bool forced,
                              Deadline deadline);
  Status ResolveIn(const RegionCaller::Route& route, uint64_t start, const Fate& fate, std::span<const Bytes> keys,
                   Deadline deadline);
  Status Remove(const kvrpcpb::LockInfo& lock, const Fate& fate, Deadline deadline);
  Status RemovePessimistic(const kvrpcpb::LockInfo& lock, Deadline deadline);
  void RemoveBehind(const kvrpcpb::LockInfo& lock, const Fate& fate);
  void Remember(uint64_t start, const Fate& fate);

  RegionCaller& regions_;
  PdClient& pd_;
  TaskGroup& behind_;
  Keyspace keyspace_;
  std::map<uint64_t, Fate> fates_;  ///< Final ones, by start timestamp.
  std::deque<uint64_t> remembered_;
  /// The regions from which all locks of a transaction are being removed in the background, by its start timestamp.
  std::set<std::pair<uint64_t, RegionId>> sweeps_;
  Instant blocked_at_ = Instant::Min();
};

}  // namespace orrery
