#pragma once

#include <map>
#include <optional>

#include "runtime/base/time.h"
#include "runtime/fiber/task.h"
#include "server/cleanup/cleanup_task.h"
#include "server/cleanup/timer_runner.h"

namespace orrery {

class Store;
struct Runtime;

/// Runs one cleanup task on one store, in a fiber of its own. Every replica reads its due keys in batches, and the
/// leader removes the dead rows among them. A new leader therefore knows all that the old one did, and resumes the work
/// at once. A TimerRunner handles the task's timers.
class Cleaner {
 public:
  /// Starts. The arguments outlive it. Does not suspend.
  Cleaner(Runtime& runtime, Store& store, CleanupTask& task);

  const char* name() const { return task_.name(); }
  /// How long the oldest unfinished pass over a region has been waiting or running.
  Duration backlog() const;
  uint64_t read_rows() const { return read_rows_ + (timers_ ? timers_->read_rows() : 0); }

 private:
  /// The progress of one pass over the due keys of a region.
  struct Pass {
    Instant began;
    Bytes from = {};
    Instant not_before = Instant::Min();
    uint32_t failures = 0;
    bool has_skipped = false;  ///< Some keys before `from` are still ready.
  };

  void Run();
  void BeginPasses();
  void FinishKeysOfOtherStores();
  /// One batch of each pass. False if none could go on.
  bool ContinuePasses();
  /// For simulations: asserts that what a batch of the next region will need is noted.
  void Audit();
  /// False once the pass is over.
  Result<bool> Clean(RegionId region, Pass& pass);

  Runtime& runtime_;
  Store& store_;
  CleanupTask& task_;
  std::map<RegionId, Pass> passes_;
  SpanSet left_to_leaders_;  ///< The keys of regions in which it has found due rows as a follower.
  RegionId audited_;
  uint64_t read_rows_ = 0;
  std::optional<TimerRunner> timers_;
  Task running_;
};

}  // namespace orrery
