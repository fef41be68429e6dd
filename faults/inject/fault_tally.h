#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace orrery::faults {

/// What became of the faults of a run.
struct FaultTally {
  std::map<std::string, uint64_t> begun;     ///< By name of the kind.
  std::map<std::string, uint64_t> left_out;  ///< Nobody could be hit, or the budget forbade it.
  /// Whether the run's workloads or its program used the cluster with success, and a fault of its scenario began
  /// meanwhile. What the scenario does not have is not required. Nothing if the work was done, but the seed's own draw
  /// has kept the faults away.
  std::optional<bool> exercised = {};
};

}  // namespace orrery::faults
