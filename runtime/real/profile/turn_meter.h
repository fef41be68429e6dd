#pragma once

#include <array>
#include <cstdint>

#include "runtime/base/metrics.h"
#include "runtime/base/time.h"

namespace orrery {

/// The CPU time that the calling thread has used, in user space and in the kernel.
Duration ThreadCpuTime();

/// Records how much CPU time the iterations of an event loop take. Belongs to the loop's thread; never suspends.
class TurnMeter {
 public:
  /// Records a turn that ended at `now`. Requires: `now` is not negative and never runs backwards.
  void Add(Instant now, Duration cpu_time);
  /// Writes the histogram of all turns, and the longest of the 5 seconds and of the minute before `now`, and of all.
  void Write(Instant now, MetricsText& text) const;

 private:
  struct Second {
    int64_t number = 0;
    uint64_t longest_micros = 0;
  };

  uint64_t LongestMicros(Instant now, int64_t window_seconds) const;

  std::array<Second, 64> recent_{};  ///< Indexed by number, modulo the size.
  uint64_t longest_micros_ = 0;
  Histogram micros_{625, 12};  ///< One of the bounds is 10 ms, the goal.
};

}  // namespace orrery
