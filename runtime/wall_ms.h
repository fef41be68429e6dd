#pragma once

#include <algorithm>
#include <cstdint>

#include "runtime/clock.h"

namespace orrery {

/// The wall clock in milliseconds since 1970; 0 if it shows an earlier time. Does not suspend.
inline uint64_t WallMs(Clock& clock) {
  return static_cast<uint64_t>(std::max<int64_t>(clock.WallNow().nanos, 0)) / 1'000'000;
}

}  // namespace orrery
