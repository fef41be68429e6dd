#pragma once

#include <chrono>

namespace orrery::backup {

/// The timeouts and retry limits of requests to an S3 location.
struct S3Patience {
  int attempts = 10;         ///< The number of attempts for each request, including the first.
  int attempts_to_open = 3;  ///< The attempts when opening a location: fewer, so that a mistyped endpoint fails soon.
  /// The pause doubles after each failed attempt. Each wait is drawn between half of it and all of it.
  std::chrono::milliseconds first_pause{100};
  std::chrono::milliseconds longest_pause{10'000};
  std::chrono::milliseconds connect{10'000};
  std::chrono::milliseconds stall{30'000};  ///< An attempt fails when no byte has moved for this long.
};

}  // namespace orrery::backup
