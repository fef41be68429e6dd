#pragma once

#include <cstddef>
#include <functional>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"

/// Injects the fault `low_memory`. A store measures `amount` percent of its limit as resident, and a client tries to
/// make it hold more memory, in the way that `how` selects.
namespace orrery::faults {

/// In bytes: the least that limits.memory_bytes may be.
inline constexpr size_t kSimulatedMemoryLimit = size_t{256} << 20;
/// Above so much of the limit, a store refuses everything but the smallest requests (docs/reference/limits.md).
inline constexpr int64_t kExhaustedPercent = 110;
/// Above so much it refuses requests of ordinary size.
inline constexpr int64_t kRefusingPercent = 100;

/// Fills in `amount` and `how`.
void DrawLowMemory(const ClusterShape& shape, Random& random, FaultEntry& fault);

/// Gives the process its limit, and a size of so many percent of that. Requires: it is up.
void BeginLowMemory(sim::World& world, NodeId node, int64_t percent);
/// Takes both back. Harmless if it has neither.
void EndLowMemory(sim::World& world, NodeId node);

/// Tries to make the target hold an eighth of its limit, in ever smaller pieces, and keeps the connections until
/// `is_over()`. Changes no data. Returns at once if the store lacks the protocol. Suspends.
void Hoard(SimCluster& cluster, ClientHost& host, const FaultEntry& fault, const std::function<bool()>& is_over);

}  // namespace orrery::faults
