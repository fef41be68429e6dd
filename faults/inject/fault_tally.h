#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace orrery::faults {

/// What became of the faults of a run.
struct FaultTally {
  std::map<std::string, uint64_t> begun;     ///< By name of the kind.
  std::map<std::string, uint64_t> left_out;  ///< Nobody could be hit, or the budget forbade it.
};

}  // namespace orrery::faults
