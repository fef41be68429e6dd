#pragma once

#include <functional>
#include <string>
#include <vector>

#include "faults/capsule/fault_entry.h"
#include "faults/cluster/sim_cluster.h"

namespace orrery::faults {

/// The addresses at which a store may listen for Redis and gRPC clients; none if the cluster serves neither.
std::vector<std::string> ClientPortsOf(const SimCluster& cluster, StoreId store);

/// The fault `stranger` at the client ports of a simulated store. It makes a few connections while the fault lasts, and
/// each sends what a confused client might: random bytes, TLS, another port's protocol, a call of an unknown method, or
/// a message that is damaged or cut short. None reads an answer, and none can change data. Suspends, and ends early
/// once `stopped` says so.
void VisitPorts(const SimCluster& cluster, ClientHost& host, const FaultEntry& fault,
                const std::function<bool()>& stopped);

}  // namespace orrery::faults
