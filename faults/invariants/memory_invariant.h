#pragma once

#include <cstdint>
#include <vector>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"

namespace orrery::faults {

/// Checks the invariant "memory-limit": whatever its clients do, a store that has exhausted limits.memory_bytes stays
/// within 120 % of it. Its size is what the fault `low_memory` made it measure, plus what it has really allocated
/// since, whether or not that was charged to its account. Milder shortages are not checked, because the measured size
/// does not follow the allocations. Changes nothing in the world, and checks nothing in builds that do not count the
/// heap.
class MemoryInvariant final : public Invariant {
 public:
  /// `cluster` outlives it, and is told of a violation.
  explicit MemoryInvariant(SimCluster& cluster) : cluster_(cluster) {}

  void OnFault(const FaultEntry& fault) override;
  void AfterEvent() override;

 private:
  struct Shortage {
    FaultEntry fault;
    uint64_t heap_bytes = 0;  ///< When it began.
  };

  SimCluster& cluster_;
  std::vector<Shortage> shortages_;
};

}  // namespace orrery::faults
