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

/// Compares each hash of a replica's state with those of the region's voters, and answers ClusterMethod::kStateHash.
/// A store judges only itself: if a majority of the voters agree on another hash, it records the damage and exits.
/// Owned by the node. Nothing here suspends.
class ReplicaComparer {
 public:
  /// The references outlive it.
  struct Parts {
    Runtime& runtime;
    Store& store;
    StoreDirectory& directory;
    RpcClient& rpc;
  };

  explicit ReplicaComparer(const Parts& parts);

  void RegisterAt(RpcServer& server);
  /// As StoreParts::on_hashed.
  void OnHashed(const Peer& peer, LogIndex index);
  /// The regions in whose last comparison hashes differed without a majority for any.
  std::set<RegionId> Undecided() const;
  /// Those that have confirmed a replica of this store.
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
