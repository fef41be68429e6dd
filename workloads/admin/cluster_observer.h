#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "api/region.h"
#include "runtime/base/time.h"

namespace orrery {

/// Shows workloads the true state of a simulated cluster, with which they compare answers. Nothing here suspends or
/// affects the run.
class ClusterObserver {
 public:
  struct Store {
    bool founder = false;         ///< It is a member of the placement driver's group.
    std::string grpc_address;     ///< Of its tikvpb.Tikv service; empty without gRPC.
    std::string pd_grpc_address;  ///< Of its pdpb.PD service; empty without gRPC and for other stores than founders.
    std::map<std::string, std::string> labels;
  };
  /// The cluster's settings that never change during a run.
  struct Configuration {
    uint32_t replicas = 0;
    bool finalized = false;  ///< It has had the current cluster version since before the first operation.
    std::map<StoreId, Store> stores;
  };

  virtual ~ClusterObserver() = default;

  virtual const Configuration& configuration() const = 0;
  /// The newest state of each data region that any replica has applied. Changes at the next suspension.
  virtual const std::map<RegionId, Region>& regions() const = 0;
  /// The last state of the region that followed from `version` by splits alone; nullptr if there is none.
  virtual const Region* LastBeforeMerge(RegionId region, uint64_t version) const = 0;
  /// Whether a region that began at this key has taken part in a merge.
  virtual bool WasMergedAt(ByteView border) const = 0;
  /// Whether any region has ever begun behind the row key `first`, and no later than at `last`.
  virtual bool HadBorderIn(ByteView first, ByteView last) const = 0;
  /// Whether a fault has made any store short of memory so far.
  virtual bool WasMemoryShort() const = 0;
  /// How often the Buggify site of that name has taken its unusual path, in any process. "error." and "timeout." stand
  /// for all failing calls and all short timeouts.
  virtual uint64_t Injections(std::string_view site) const = 0;
  /// Whether a disk reports little free space, or did so recently that an answer may still say so.
  virtual bool IsSpaceLow() const = 0;
  /// Grows whenever any Raft group elects a leader.
  virtual uint64_t Elections() const = 0;
  /// Grows whenever the store's disk is wiped or fails a read.
  virtual uint64_t DiskLosses(StoreId store) const = 0;
  /// Grows whenever the network delivers any message a second time.
  virtual uint64_t Duplicates() const = 0;
  /// Grows whenever the process of any store ends or starts.
  virtual uint64_t Restarts() const = 0;
  /// The longest TTL that a store has acknowledged to a heartbeat of this transaction; zero if there is none.
  virtual Duration RenewedLockTtl(uint64_t start_timestamp) const = 0;
  /// Whether any store has been asked for the state of this transaction, other than by a generated request. Whoever
  /// meets a lock asks that before it pushes or resolves the lock.
  virtual bool WasLookedUp(uint64_t start_timestamp) const = 0;
  /// The longest stretch within the last `span` in which no fault, and no recovery from one, hindered any request. Zero
  /// if a fault closed connections.
  virtual Duration LongestCalm(Duration span) const = 0;
  /// Whether a fault has made any disk short of space so far.
  virtual bool WasSpaceLow() const = 0;
};

}  // namespace orrery
