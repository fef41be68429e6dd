#include "faults/run/client_setup.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "faults/module/module_workload.h"
#include "faults/scenario/run_features.h"
#include "sim/trace.h"
#include "workloads/access/access_workload.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/recording_workload.h"
#include "workloads/redis/redis_workload.h"

namespace orrery::faults {
namespace {

void TellOfRun(Workload& workload, const std::string& name, SimCluster& cluster) {
  sim::World& world = cluster.world();
  if (auto* recording = dynamic_cast<RecordingWorkload*>(&workload)) {
    recording->SetRunContext({.workload = name, .now = [&world] { return world.Now(); }});
  }
  if (auto* access = dynamic_cast<AccessWorkload*>(&workload)) access->ServedAt(cluster.RedisAddresses());
  if (workload.name() == RedisWorkload::kName) {
    static_cast<RedisWorkload&>(workload).ServedAt(cluster.RedisAddresses(), SimCluster::RedisPassword());
  }
  if (auto* loaded = dynamic_cast<ModuleWorkload*>(&workload)) {
    const auto trace = [&world](std::string_view actor, std::string_view kind, std::string_view text) {
      if (world.trace() != nullptr) world.trace()->Line(world.Now().count(), 0, actor, kind, text);
    };
    loaded->JoinRun({.name = name, .cluster = SimCluster::Id(), .trace = trace});
  }
}

}  // namespace

std::vector<std::unique_ptr<Workload>> MakeWorkloads(const RunPlan& plan, SimCluster& cluster) {
  std::vector<std::unique_ptr<Workload>> workloads;
  for (const WorkloadPlan& planned : plan.workloads) {
    WorkloadOptions own = planned.options;
    const auto named = [&](const auto& earlier) { return earlier->name() == planned.name; };
    // Each has its keys to itself.
    if (std::ranges::any_of(workloads, named)) own.key_prefix = fmt::format("{}/", workloads.size());
    std::unique_ptr<Workload> made = MakeWorkload(planned.name, own).value();
    TellOfRun(*made, fmt::format("{}{}", planned.name, workloads.size()), cluster);
    workloads.push_back(std::move(made));
  }
  return workloads;
}

void ForgetUnlistedStores(const ClusterShape& shape, const Workload& workload, AddressBook& addresses) {
  if (dynamic_cast<const AdminWorkload*>(&workload) != nullptr) return;
  for (uint64_t spare = 1; spare <= shape.spares; ++spare) addresses.Remove(NodeIdOf(StoreId(shape.stores + spare)));
}

std::unique_ptr<OperationFeed> MakeOperationFeed(const RunPlan& plan, const Workload& workload, size_t workload_index,
                                                 uint32_t client, const Random& random, Probes& probes) {
  if (plan.capsule != nullptr) return std::make_unique<ListedFeed>(plan.capsule->workloads.at(workload_index), client);
  auto drawn = std::make_unique<DrawnFeed>(workload, plan.workloads[workload_index], client,
                                           random.Split("workload").Split(workload_index).Split(client), plan.safety);
  const auto end = RetiringFeed::DrawEnd(random.Split(kRetiresWorkloads).Split(workload_index), plan.safety);
  if (!end || !HasFeature(sim::Choices(plan.choices), kRetiresWorkloads)) return drawn;
  return std::make_unique<RetiringFeed>(std::move(drawn), *end, probes);
}

}  // namespace orrery::faults
