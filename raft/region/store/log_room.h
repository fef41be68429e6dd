#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/fiber/task.h"

namespace orrery {

class Budget;
class Store;

/// The size of one region's log, and the cost of the snapshot that would replace it. Both are in bytes.
struct LogCost {
  RegionId region;
  uint64_t log_bytes = 0;
  uint64_t snapshot_bytes = 0;
};

/// Returns the logs that cost more than their snapshots, and then those that save least for their size, until the rest
/// of `total_bytes` fits into `room_bytes`. Requires: no log is empty, and `total_bytes` includes all of them. Pure.
std::vector<RegionId> LogsToGiveUp(std::vector<LogCost> logs, uint64_t total_bytes, uint64_t room_bytes);

/// Keeps the Raft logs of one store within their disk space, by giving up whole logs: a log without its beginning is of
/// no use to the follower that it was kept for. It covers leaders and followers, asleep or not. Owned by the store. No
/// public function suspends.
class LogRoom {
 public:
  /// `logs` counts the bytes of all logs. The referenced objects must outlive this one.
  LogRoom(Store& store, const Budget& logs) : store_(store), logs_(logs) {}

  /// Call it with each tick of the store. It starts a fiber that checks the logs while they are large.
  void Tick();
  /// Sets the bytes that the disk can spare at present. The logs get no more than that, or than log_bytes_max.
  void SetDiskLimit(uint64_t bytes) { disk_limit_ = bytes; }

 private:
  uint64_t RoomBytes() const;
  /// `sizes` caches the size of each region's rows, in bytes. Suspends.
  void Check(std::map<RegionId, uint64_t>& sizes);

  Store& store_;
  const Budget& logs_;
  uint64_t disk_limit_ = UINT64_MAX;
  Task checks_;
};

}  // namespace orrery
