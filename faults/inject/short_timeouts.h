#pragma once

#include <map>
#include <string_view>

#include "runtime/base/tunable_duration.h"

namespace orrery::sim {
class World;
}

namespace orrery::faults {

/// While it exists, it sets each tunable duration whose buggify site is active to 1, 2, 4 or 8 times its shortest
/// value. Using a short value hits the probe of the same name.
///
/// Durations return to their usual values for 400 ms of every 1.3 s of virtual time, so work that cannot finish within
/// a short timeout is delayed but not prevented. A value depends only on the seed and the time.
class ShortTimeouts final : public DurationOverride {
 public:
  /// `world` outlives this object.
  explicit ShortTimeouts(sim::World& world) : world_(world) {}

  Duration DurationAt(const char* site, Duration usual, Duration shortest) override;

 private:
  sim::World& world_;
  std::map<std::string_view, int> factors_;  ///< By site; 0 if it is not active.
};

}  // namespace orrery::faults
