#pragma once

#include <map>
#include <optional>
#include <vector>

#include "client/txn/region_caller.h"
#include "runtime/fiber/task_group.h"
#include "txn/mvcc/changes.h"

namespace orrery {

class PdClient;

/// Clears the locks that block change feeds, as a reader would: it resolves the locks of finished transactions, and
/// pushes the commit timestamps of live ones forward. The work runs in the background, so no public function suspends.
class LockPusher {
 public:
  /// `stores` lists the stores to query for routes. The references must outlive this object.
  LockPusher(Runtime& runtime, RpcClient& rpc, PdClient& pd, std::vector<StoreId> stores);

  /// Starts to push or resolve `locks`. `now` is a timestamp from PD. Transactions beyond the concurrency limit are
  /// skipped.
  void Push(const std::vector<txn::BlockingLock>& locks, Timestamp now);
  /// Returns a timestamp at or before which the lock's transaction cannot commit; zero if none is known.
  Timestamp Passed(const txn::LockRecord& lock) const;

 private:
  using Name = std::pair<Timestamp, Bytes>;  ///< A transaction's start timestamp and primary key.
  struct Known {
    Timestamp passed;
    bool is_pushing = false;
  };

  /// Pushes or resolves one transaction's locks. Returns true if it cannot commit at or before `now`. Suspends.
  bool Clear(Keyspace keyspace, const std::vector<kvrpcpb::LockInfo>& locks, Timestamp now);

  Runtime& runtime_;
  PdClient& pd_;
  RegionCaller regions_;
  std::map<Name, Known> known_;
  uint64_t pushes_ = 0;  ///< A counter that gives fibers distinct names.
  TaskGroup pushing_;
};

}  // namespace orrery
