#pragma once

#include <cstdint>

#include "workloads/workload.h"

namespace orrery {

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
