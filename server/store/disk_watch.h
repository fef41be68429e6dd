#pragma once

#include <map>
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/task.h"

namespace orrery {

class Peer;
class RpcClient;
class Store;
struct Runtime;

/// The incarnation is invalid for a store of release 00001bd, which cannot be asked.
using HealthyStores = std::map<StoreId, Incarnation>;

/// The voter on a healthy store with the longest log. Invalid unless those can elect it without this store: a transfer
/// that fails only adds to the outage. Requires: `peer` leads.
PeerId HealthySuccessor(const Peer& peer, const HealthyStores& healthy);

/// Notices a disk that hangs or is very slow, and hands the store's leaderships to stores whose disks work. It watches
/// the fsyncs of real writes, so a store without any looks healthy until the first. Owned by the node.
class DiskWatch {
 public:
  /// The disk counts as slow for so long after an overdue fsync, so that leaders do not return between two of them.
  static constexpr Duration kSlowFor = seconds(10);

  /// Begins to watch. An fsync is overdue after `timeout`. The references outlive it.
  DiskWatch(Runtime& runtime, Store& store, RpcClient& rpc, Duration timeout);

  /// For how long writes have waited without any fsync ending. Time in which the process was paused does not count.
  Duration sync_waiting() const { return waiting_; }
  bool slow() const { return slow_left_ > Duration(0); }

 private:
  void Run();
  void Look(Duration passed);
  void HandOver();

  Runtime& runtime_;
  Store& store_;
  RpcClient& rpc_;
  const Duration timeout_;
  uint64_t syncs_ = 0;
  bool was_waiting_ = false;
  Duration waiting_{0};
  Duration slow_left_{0};
  Task hand_over_;
  Task loop_;
};

}  // namespace orrery
