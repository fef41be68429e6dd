#pragma once

#include <optional>
#include <vector>

#include "runtime/fiber/task.h"
#include "runtime/fiber/task_group.h"
#include "server/cleanup/cleanup_task.h"

namespace orrery {

class Store;
struct Runtime;

/// Visits the keys of a cleanup task whose timers are due. It has its own fibers, so it never waits for a Cleaner's
/// pass, and a slow region does not delay the others. Every replica reads such a key and the leader removes it. Each
/// replica sets the timer again for as long as the key exists.
class TimerRunner {
 public:
  static constexpr Duration kTick = milliseconds(250);

  /// Starts. The arguments outlive it. Does not suspend.
  TimerRunner(Runtime& runtime, Store& store, CleanupTask& task);

  uint64_t read_rows() const { return read_rows_; }

 private:
  void Run();
  /// `keys` are in order, and were in one region when they fired.
  void Visit(const std::vector<Bytes>& keys);
  /// Nothing if their replica cannot be read now.
  std::optional<RegionSnapshot> AwaitState(const std::vector<Bytes>& keys);
  bool Leads(const RegionSnapshot& state) const;
  /// For a follower. True if it has set the timers of `keys` again without reading them all.
  Result<bool> WaitForLeader(const RegionSnapshot& state, const std::vector<Bytes>& keys);
  Status RemoveDue(const RegionSnapshot& state, const std::vector<Bytes>& keys);

  Runtime& runtime_;
  Store& store_;
  CleanupTask& task_;
  uint64_t read_rows_ = 0;
  uint64_t visits_begun_ = 0;
  uint64_t failures_ = 0;
  TaskGroup visits_;
  Task running_;
};

}  // namespace orrery
