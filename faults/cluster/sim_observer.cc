#include "faults/cluster/sim_observer.h"

#include <algorithm>

#include "faults/invariants/store_inspection.h"
#include "sim/disk/sim_disk.h"

namespace orrery::faults {

SimObserver::SimObserver(SimCluster& cluster, const ClusterShape& shape, std::function<Duration(Duration)> longest_calm)
    : cluster_(cluster), longest_calm_(std::move(longest_calm)) {
  configuration_.replicas = shape.replicas();
  configuration_.finalized = shape.finalized;
  for (const StoreId id : cluster.stores()) {
    Store& store = configuration_.stores[id];
    store.founder = cluster.KnownToClients(id);
    store.labels = cluster.LabelsOf(id);
    if (!shape.tikv_clients) continue;
    const TikvAddresses addresses = cluster.GrpcAddressesOf(id);
    store.grpc_address = addresses.store;
    if (store.founder) store.pd_grpc_address = addresses.placement;
  }
}

bool SimObserver::WasMemoryShort() const {
  return cluster_.world().SightingOf("faults.low_memory.begun").count > 0;
}

uint64_t SimObserver::Injections(std::string_view site) const {
  if (!site.ends_with('.')) return cluster_.world().BuggifyHits()[std::string(site)];
  uint64_t all = 0;
  for (const auto& [name, hits] : cluster_.world().ProbeHits()) all += name.starts_with(site) ? hits : 0;
  return all;
}

uint64_t SimObserver::DiskLosses(StoreId store) const {
  const auto& counts = cluster_.world().DiskOf(NodeIdOf(store)).fault_counts();
  return counts.at(static_cast<size_t>(sim::DiskFault::kWiped)) +
         counts.at(static_cast<size_t>(sim::DiskFault::kReadError));
}

uint64_t SimObserver::Restarts() const {
  uint64_t changes = 0;
  for (const StoreId store : cluster_.stores()) {
    changes += 2 * cluster_.world().BootCount(NodeIdOf(store)) + (cluster_.world().IsUp(NodeIdOf(store)) ? 0 : 1);
  }
  return changes;
}

Duration SimObserver::RenewedLockTtl(uint64_t start_timestamp) const {
  Duration longest{};
  for (uint32_t i = 0; i < cluster_.shape().clients; ++i) {
    // A test may have replaced the cluster's own client process.
    const auto* host = dynamic_cast<const ClientHost*>(cluster_.world().NodeOf(SimCluster::ClientNode(i)));
    if (host != nullptr) longest = std::max(longest, host->tap().RenewedTtl(start_timestamp));
  }
  return longest;
}

bool SimObserver::WasLookedUp(uint64_t start_timestamp) const {
  return cluster_.invariants().Get<StoreInspection>().tracer().WasLookedUp(start_timestamp);
}

uint64_t SimObserver::Duplicates() const {
  return cluster_.world().FaultCount(sim::WorldFault::kDuplicate);
}

}  // namespace orrery::faults
