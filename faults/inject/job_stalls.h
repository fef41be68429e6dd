#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <tuple>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"
#include "runtime/fiber/fiber.h"

namespace orrery::faults {

class SimCluster;

/// Stalls single background jobs of stores between two of their steps, so that neighbouring regions and stores differ
/// for a long time (docs/simulate/faults.md). It prefers the steps that the run has seldom seen. Every stall ends when
/// the cluster is healed, or when the Buggify site kStallsJobs ends. It does nothing in a run without that feature.
class JobStalls {
 public:
  /// `cluster` outlives it, and it outlives the run of the cluster's world.
  explicit JobStalls(SimCluster& cluster);
  JobStalls(const JobStalls&) = delete;
  JobStalls& operator=(const JobStalls&) = delete;

  /// Jobs stall from now on, on the stores that are up. Between events only.
  void Start();

 private:
  bool Holds(StoreId store, const Fiber& fiber);
  bool MayLast(StoreId store, Duration until);
  void AwaitEnd(StoreId store, Duration until);

  SimCluster& cluster_;
  const Random random_;
  /// How often each job that this run stalls has gone on, by store, role and what it had waited in.
  std::map<std::tuple<StoreId, std::string_view, std::string_view>, uint64_t> steps_;
  std::vector<std::string_view> roles_;
  std::map<uint64_t, Duration> stalled_until_;  ///< By the hash of the fiber's name, which differs between processes.
};

}  // namespace orrery::faults
