#pragma once

#include <vector>

#include "client/txn/lock_resolver.h"
#include "runtime/runtime.h"

namespace orrery {

/// Resolves locks with the store's own rights, for callers that may not (foreign_locks.cc). Owned by the node.
class LockSettler {
 public:
  /// The references outlive it. `stores` are asked where regions are.
  LockSettler(Runtime& runtime, RpcClient& rpc, PdClient& pd, std::vector<StoreId> stores)
      : pd_(pd), regions_(runtime, rpc, {.stores = std::move(stores)}), unused_(runtime.domain, "settle locks", 1) {}

  /// Commits or removes `lock` if its transaction has ended or expired, and otherwise leaves it. Suspends. Errors of
  /// LockResolver.
  Status Settle(kvrpcpb::LockInfo lock, Keyspace keyspace, Deadline deadline) {
    lock.clear_txn_size();  // Only this key.
    // A resolver remembers outcomes by start timestamp, which users choose: none is shared between them.
    LockResolver resolver(regions_, pd_, unused_, keyspace);
    return resolver.ClearForWrite({std::move(lock)}, deadline).status();
  }

 private:
  PdClient& pd_;
  RegionCaller regions_;
  TaskGroup unused_;  ///< ClearForWrite leaves nothing to the background.
};

}  // namespace orrery
