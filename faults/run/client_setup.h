#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "faults/cluster/operation_feed.h"
#include "faults/scenario/run_plan.h"
#include "runtime/address_book.h"
#include "workloads/workload.h"

/// Prepares the workloads, address books and operations with which clients start. Nothing here suspends.
namespace orrery::faults {

/// The workloads of `plan`, ready to run on `cluster`, which outlives their use. Requires: their names and options are
/// valid.
std::vector<std::unique_ptr<Workload>> MakeWorkloads(const RunPlan& plan, SimCluster& cluster);

/// An application's cluster file lists only the founders, so it has to learn the other addresses from the cluster.
/// Admin workloads keep all: they call every store by its id, as an operator does who has the complete list.
void ForgetUnlistedStores(const ClusterShape& shape, const Workload& workload, AddressBook& addresses);

/// The operations of one client: the capsule's, or drawn from the run's `random`. `plan` and `workload` outlive them.
std::unique_ptr<OperationFeed> MakeOperationFeed(const RunPlan& plan, const Workload& workload, size_t workload_index,
                                                 uint32_t client, const Random& random, Probes& probes);

}  // namespace orrery::faults
