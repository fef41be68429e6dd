#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace orrery::faults {

/// What became of the faults of a run.
struct FaultTally {
  std::map<std::string, uint64_t> begun;     ///< By name of the kind.
  std::map<std::string, uint64_t> left_out;  ///< Nobody could be hit, or the budget forbade it.
  /// The run's workloads or its program used the cluster with success, and a fault of its scenario began meanwhile.
  /// What the scenario does not have is not required.
  bool exercised = false;
};

}  // namespace orrery::faults
