#pragma once

#include <cstdint>

#include "workloads/workload.h"

namespace orrery {

/// Counts the injected short timeouts and failing calls so far. Each may end an attempt at once, while its request is
/// still on its way. Requires: `client.observer`. Does not suspend.
uint64_t CutAttempts(const WorkloadClient& client);

/// Tracks whether anything has happened since its construction that could fail a request which is tried only once, or
/// whose failure nobody reports. Requires: `client.observer`. Nothing here suspends.
class Undisturbed {
 public:
  /// `client` outlives it.
  explicit Undisturbed(const WorkloadClient& client);

  /// No fault, restart, election, failing call, short timeout or lack of memory has come between.
  bool holds() const;

 private:
  uint64_t Disturbances() const;

  const WorkloadClient& client_;
  Instant began_;
  uint64_t disturbances_;
};

}  // namespace orrery
