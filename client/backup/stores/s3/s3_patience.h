#pragma once

#include <chrono>

namespace orrery::backup {

/// How long an S3 location waits and how often it tries.
struct S3Patience {
  int attempts = 10;         ///< Per request, including the first.
  int attempts_to_open = 3;  ///< Fewer, so that a mistyped endpoint is reported at once.
  /// The pause doubles after each failed attempt. Each wait is drawn between half of it and all of it.
  std::chrono::milliseconds first_pause{100};
  std::chrono::milliseconds longest_pause{10'000};
  std::chrono::milliseconds connect{10'000};
  std::chrono::milliseconds stall{30'000};  ///< An attempt fails when no byte has moved for this long.
};

}  // namespace orrery::backup
