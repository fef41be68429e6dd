#pragma once

#include "runtime/clock.h"

namespace orrery {

/// CLOCK_BOOTTIME. Unlike CLOCK_MONOTONIC it runs on while the machine is suspended, so that a leader that slept
/// through its lease knows it. Sleeping uses CLOCK_MONOTONIC underneath (epoll): after a resume timers fire late,
/// but from the first turn on everybody sees the true span.
class RealClock final : public Clock {
 public:
  RealClock() { BeginTurn(); }

  Instant Now() override { return now_; }
  Instant FreshNow() override;
  WallTime WallNow() override;

  /// Moves Now(). The loop calls it once per turn.
  void BeginTurn() { now_ = FreshNow(); }
  /// From now on, a gap between two readings is left out if it lasts over a second longer than was announced.
  /// Requires: only the loop's thread reads the clock.
  void SkipSuspensions() {
    last_read_ = idle_until_ = FreshNow();
    skips_suspensions_ = true;
  }
  /// Announces that the next reading may come as late as `wake`.
  void IdleUntil(Instant wake) { idle_until_ = wake; }

 private:
  Instant now_;
  bool skips_suspensions_ = false;
  Duration skipped_{};  ///< The total length of the gaps that were left out.
  Instant last_read_;   ///< The last reading, while suspensions are skipped.
  Instant idle_until_;
};

}  // namespace orrery
