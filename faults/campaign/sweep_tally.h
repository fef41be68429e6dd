#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace orrery::faults {

/// What the crash sweeps of a shard, or of several, have done.
struct SweepTally {
  /// For each rare procedure, by its probe: how often each step was interrupted. Empty while no step is known.
  std::map<std::string, std::vector<uint64_t>> procedures;
  uint64_t runs = 0;
  double spent_seconds = 0;           ///< CPU time.
  std::vector<std::string> failures;  ///< Lines like those of results.jsonl.
};

}  // namespace orrery::faults
