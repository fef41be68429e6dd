#pragma once

#include <set>

#include "api/region.h"
#include "runtime/fiber/task_group.h"
#include "runtime/rpc/rpc_server.h"

namespace orrery {

class Peer;
class RpcClient;
class Store;
class StoreDirectory;
struct Runtime;

/// Compares the hash of a local replica's state with those of the region's voters, and answers
/// ClusterMethod::kStateHash. A store checks only its own replicas: if a majority of the voters agree on another hash,
/// it records the damage and exits. Owned by the node. Nothing here suspends.
class ReplicaComparer {
 public:
  /// The dependencies, which must outlive the comparer.
  struct Parts {
    Runtime& runtime;
    Store& store;
    StoreDirectory& directory;
    RpcClient& rpc;
  };

  explicit ReplicaComparer(const Parts& parts);

  void RegisterAt(RpcServer& server);
  /// Starts a comparison of the hash that `peer` computed at `index`. It implements StoreParts::on_hashed.
  void OnHashed(const Peer& peer, LogIndex index);
  /// Returns the regions whose last comparison found different hashes, none of which had a majority.
  std::set<RegionId> Undecided() const;
  /// The number of comparisons in which a majority had the hash of this store's replica.
  uint64_t confirmations() const { return confirmations_; }

 private:
  void Answer(ByteView request, Responder responder);
  void Compare(const Region& region, LogIndex index, uint64_t own_hash);

  const Parts parts_;
  std::set<RegionId> undecided_;
  uint64_t confirmations_ = 0;
  TaskGroup comparisons_;
};

}  // namespace orrery
