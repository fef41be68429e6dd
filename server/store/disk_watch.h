#pragma once

#include "runtime/base/time.h"
#include "runtime/fiber/task.h"
#include "server/store/links/recent_median.h"

namespace orrery {

class Committer;
class Engine;
struct Runtime;

/// Measures fsync latency and detects a disk that hangs. It observes the fsyncs of real writes, and makes a write of
/// its own only while reads stand still. So an idle store looks healthy until its next request. Owned by the node.
class DiskWatch {
 public:
  /// The disk counts as slow for this long after an overdue fsync, so that leaders do not return between two stalls.
  static constexpr Duration kSlowFor = seconds(10);

  /// Starts monitoring. An fsync is overdue after `timeout`. The references must outlive this object.
  DiskWatch(Runtime& runtime, Committer& committer, const Engine& engine, Duration timeout);

  /// How long writes have waited without any fsync completing. Time in which the process was paused does not count.
  Duration sync_waiting() const { return waiting_; }
  /// Returns true if an fsync is overdue now.
  bool stalled() const { return waiting_ >= timeout_; }
  bool slow() const { return slow_left_ > Duration(0); }
  /// The median duration of recent fsyncs; zero if there were too few.
  Duration usual_sync() const { return usual_sync_.Get(); }

 private:
  void Run();
  void Poll(Duration passed);
  void ProbeIfReadsWait();
  void Measure(Duration passed);

  Runtime& runtime_;
  Committer& committer_;
  const Engine& engine_;
  const Duration timeout_;
  uint64_t syncs_ = 0;
  bool was_waiting_ = false;
  Duration waiting_{0};
  Duration slow_left_{0};
  Duration sync_time_{0};
  Duration idle_{0};
  RecentMedian usual_sync_;
  uint64_t reads_ended_ = 0;
  bool were_reads_waiting_ = false;
  Task probe_;
  Task loop_;
};

}  // namespace orrery
