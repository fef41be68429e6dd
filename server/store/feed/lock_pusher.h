#pragma once

#include <map>
#include <optional>
#include <vector>

#include "client/txn/region_caller.h"
#include "runtime/fiber/task_group.h"
#include "txn/mvcc/changes.h"

namespace orrery {

class PdClient;

/// Gets the locks that hold feeds back out of their way, as a reader would: it resolves those of ended transactions,
/// and pushes the commits of live ones. Nothing here suspends; the work is done in the background.
class LockPusher {
 public:
  /// The references outlive it. `stores`: whom to ask for regions.
  LockPusher(Runtime& runtime, RpcClient& rpc, PdClient& pd, std::vector<StoreId> stores);

  /// `now` was issued by the placement driver. Leaves out what it has no room for.
  void Push(const std::vector<txn::BlockingLock>& locks, Timestamp now);
  /// The lock's transaction does not commit at or before it. Zero: nothing is known.
  Timestamp Passed(const txn::LockRecord& lock) const;

 private:
  using Name = std::pair<Timestamp, Bytes>;  ///< Start and primary.
  struct Known {
    Timestamp passed;
    bool is_pushing = false;
  };

  /// True: it does not commit by `now`. Suspends.
  bool Clear(Keyspace keyspace, const std::vector<kvrpcpb::LockInfo>& locks, Timestamp now);

  Runtime& runtime_;
  PdClient& pd_;
  RegionCaller regions_;
  std::map<Name, Known> known_;
  uint64_t pushes_ = 0;  ///< Names fibers.
  TaskGroup pushing_;
};

}  // namespace orrery
