#pragma once

#include <functional>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"
#include "faults/state/state_checker.h"
#include "faults/trace/cluster_tracer.h"

namespace orrery::faults {

/// Checks what happens inside the stores: their replicas through the cluster's ClusterOracle, their requests and
/// answers through a ClusterTracer, and their memory through a StateChecker.
class StoreInspection final : public Invariant {
 public:
  /// `cluster` outlives it.
  explicit StoreInspection(SimCluster& cluster)
      : world_(cluster.world()),
        oracle_(cluster.oracle()),
        state_checker_(world_, oracle_, cluster.site().with_data.empty() ? &tracer_.ledger() : nullptr) {
    // The tracer's copy of all locks and versions begins empty, which is wrong for a cluster that starts with data.
    if (!cluster.site().with_data.empty()) tracer_.ExemptAllKeys();
  }

  ClusterTracer& tracer() { return tracer_; }

  void OnStoreAdded(StoreId store) override { state_checker_.Watch(store); }
  void OnBoot(StoreId store, Runtime& /*runtime*/, StoreConfig& config) override {
    const RegionOptions& region = config.options.region;
    config.observer = tracer_.Around(store, oracle_.ObserverOf(store), region.tick * region.raft.election_ticks);
    oracle_.WatchDisk(store, world_.DiskOf(NodeIdOf(store)));
  }
  void OnHealed() override {
    oracle_.OnHealed();
    state_checker_.OnHealed();
  }
  void AfterEvent() override {
    state_checker_.Look();
    tracer_.Look();
  }
  void AtEnd() override { state_checker_.LookAtEverything(); }

 private:
  sim::World& world_;
  ClusterOracle& oracle_;
  ClusterTracer tracer_{world_, std::bind_front(&ClusterOracle::Break, &oracle_)};
  StateChecker state_checker_;
};

}  // namespace orrery::faults
