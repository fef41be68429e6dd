#pragma once

#include <set>

#include "runtime/base/ids.h"
#include "workloads/workload.h"

/// Compares what the placement driver says of members and stores with the cluster's configuration. Both functions
/// suspend and require `client.observer` and `client.pd`. kCorruption reports a wrong answer.
namespace orrery {

/// Sends one drawn request, by gRPC or HTTP if the client has a gateway, and checks the answer. Any other error than
/// kCorruption: no answer came. It adds to `registered` the stores that the leader has shown, which it must go on
/// showing.
Status CheckTopology(WorkloadClient& client, std::set<StoreId>& registered, Random& draw, Deadline deadline);

/// Waits until the voters of every region lie in as many zones as the stores that are up allow. kTimeout names a region
/// for which they do not.
Status AwaitZoneSpread(WorkloadClient& client, Deadline deadline);

}  // namespace orrery
