#pragma once

#include <vector>

#include "client/txn/lock_resolver.h"
#include "runtime/runtime.h"

namespace orrery {

/// Resolves locks with the store's own rights, for callers that lack them (foreign_locks.cc). Owned by the node.
class LockSettler {
 public:
  /// The referenced objects must outlive it. `stores` are the stores at which regions are looked up.
  LockSettler(Runtime& runtime, RpcClient& rpc, PdClient& pd, std::vector<StoreId> stores)
      : pd_(pd), regions_(runtime, rpc, {.stores = std::move(stores)}), unused_(runtime.domain, "settle locks", 1) {}

  /// Commits or removes `lock` if its transaction has ended or expired, and otherwise leaves it. Suspends. It has the
  /// errors of LockResolver.
  Status Settle(kvrpcpb::LockInfo lock, Keyspace keyspace, Deadline deadline) {
    lock.clear_txn_size();  // Without a size, only this key is resolved.
    // A resolver caches outcomes by start timestamp, which users choose, so users must not share a resolver.
    LockResolver resolver(regions_, pd_, unused_, keyspace);
    return resolver.ClearForWrite({std::move(lock)}, deadline).status();
  }

 private:
  PdClient& pd_;
  RegionCaller regions_;
  TaskGroup unused_;  ///< LockResolver requires a task group, but ClearForWrite starts no background work.
};

}  // namespace orrery
