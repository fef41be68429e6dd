#pragma once

#include <algorithm>
#include <cstdint>

#include "faults/serve/traffic.h"

namespace orrery::faults {

/// Ties ticks to real time: none runs early, and a simulation that has fallen behind catches up only a little. Racing
/// through seconds of virtual time would expire the program's locks and leases. Pure.
class Pacer {
 public:
  static constexpr Duration kCatchUpMax = milliseconds(50);

  /// How long to wait before `tick`, if so much real time has elapsed since tick 0.
  Duration WaitBefore(uint64_t tick, Duration elapsed) {
    const Duration wait = kServeTick * static_cast<int64_t>(tick) + slip_ - elapsed;
    slip_ += std::max(Duration(0), -wait - kCatchUpMax);
    return std::max(Duration(0), wait);
  }
  /// Real time that virtual time has lost for good.
  Duration slip() const { return slip_; }

 private:
  Duration slip_{0};
};

}  // namespace orrery::faults
