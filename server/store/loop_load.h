#pragma once

#include <cstdint>

#include "runtime/base/time.h"
#include "runtime/process.h"

namespace orrery {

struct Runtime;

/// Measures how busy the event loop is, and how much of the machine's CPU time goes unused. Each figure is the average
/// of the last complete window of five seconds, and 0 before the first. Nothing suspends.
class LoopLoad {
 public:
  /// `runtime` outlives it.
  explicit LoopLoad(Runtime& runtime);

  /// Call it at least once in each window.
  void Update();

  /// The part of the time in which the loop was not waiting for work, in percent.
  uint32_t loop_percent() const { return loop_percent_; }
  /// The idle time of all usable cores together, in percent of one core.
  uint32_t idle_percent() const { return idle_percent_; }
  /// As CoreUsage::cores.
  uint32_t cores() const { return last_.cores; }

 private:
  Runtime& runtime_;
  Instant measured_at_;
  CoreUsage last_;
  uint32_t loop_percent_ = 0;
  uint32_t idle_percent_ = 0;
};

}  // namespace orrery
