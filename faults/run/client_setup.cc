#include "faults/run/client_setup.h"

#include "workloads/admin/admin_workload.h"

namespace orrery::faults {

void ForgetUnlistedStores(const ClusterShape& shape, const Workload& workload, AddressBook& addresses) {
  if (dynamic_cast<const AdminWorkload*>(&workload) != nullptr) return;
  for (uint64_t spare = 1; spare <= shape.spares; ++spare) addresses.Remove(NodeIdOf(StoreId(shape.stores + spare)));
}

std::unique_ptr<OperationFeed> MakeOperationFeed(const RunPlan& plan, const Workload& workload, size_t workload_index,
                                                 uint32_t client, const Random& random) {
  if (plan.capsule != nullptr) return std::make_unique<ListedFeed>(plan.capsule->workloads.at(workload_index), client);
  return std::make_unique<DrawnFeed>(workload, plan.workloads[workload_index], client,
                                     random.Split("workload").Split(workload_index).Split(client), plan.safety);
}

}  // namespace orrery::faults
