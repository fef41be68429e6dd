#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "api/cluster_api.h"
#include "api/keys/keys.h"
#include "faults/cluster/sim_cluster.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "server/health/diagnosis.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery {

using Kinds = std::set<std::string>;

/// A cluster with a placement driver, the default tick, and nine raw regions.
class AilingCluster {
 public:
  /// `absent` is a store that is down from the beginning, if valid.
  explicit AilingCluster(Cluster::Options options = {}, StoreId absent = {})
      : cluster(WithDefaults(std::move(options))) {
    if (absent.valid()) cluster.Crash(absent);
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(cluster.Put("first", "1").ok());
    Ask([](PdClient& pd, AdminClient& admin, Deadline deadline) {
      const uint64_t first = pd.GetIds(8, deadline).value();
      for (uint64_t i = 0; i < 8; ++i) {
        REQUIRE(
            admin.Split(RowKey(KeyMode::kRaw, Keyspace(), std::to_string(i + 1)), RegionId(first + i), deadline).ok());
      }
    });
    Pass(seconds(20));
  }

  sim::World& world() { return cluster.world(); }
  void Pass(Duration span) { world().RunFor(span); }
  void Ask(const std::function<void(PdClient&, AdminClient&, Deadline)>& body) {
    REQUIRE(cluster.Run([&](KvClient&, AdminClient& admin) {
      PdClient pd(Operator(), admin.rpc(), cluster.simulated().stores());
      body(pd, admin, Deadline::After(cluster.Now(), seconds(30)));
    }));
  }
  ClusterFindings Survey() {
    ClusterFindings findings;
    Ask([&](PdClient& pd, AdminClient& admin, Deadline) {
      ClusterSurvey survey({.runtime = Operator(), .store = nullptr, .rpc = admin.rpc(), .pd = &pd});
      survey.Run();
      findings = survey.findings();
    });
    return findings;
  }
  Kinds Problems() {
    Kinds kinds;
    for (const Problem& problem : Diagnose(Survey())) kinds.emplace(problem.kind);
    return kinds;
  }
  bool MayStop(uint64_t store) { return ObstaclesToStopping(Survey(), StoreId(store)).empty(); }
  void SetMaintenance(uint64_t store, bool on) {
    clusterpb::MaintenanceRequest request;
    request.set_on(on);
    Ask([&](PdClient&, AdminClient& admin, Deadline deadline) {
      CHECK(admin.rpc().Call({NodeId(store)}, ClusterMethod::kMaintenance, request.SerializeAsString(), deadline).ok());
    });
  }
  /// With the placement driver's group.
  size_t Leaders(uint64_t store) {
    const faults::SimCluster& simulated = cluster.simulated();
    return static_cast<size_t>(std::ranges::count_if(
        simulated.Regions(), [&](RegionId region) { return simulated.oracle().LeaderOf(region) == StoreId(store); }));
  }
  uint64_t PdLeader() { return cluster.simulated().oracle().LeaderOf(kPdRegion).value(); }
  bool IsReady(uint64_t store) { return cluster.Page(StoreId(store), "/ready").starts_with("HTTP/1.1 200"); }
  /// Writes to every region; returns how long that took.
  Duration WriteEverywhere() {
    const Duration began = world().Now();
    for (int region = 0; region < 9; ++region) CHECK(cluster.Put(std::to_string(region) + "k", "v").ok());
    return world().Now() - began;
  }

  Runtime& Operator() { return world().RuntimeOf(faults::kOperatorNode); }

  Cluster cluster;

 private:
  static Cluster::Options WithDefaults(Cluster::Options options) {
    options.placement = options.status_pages = true;
    options.tune = [tune = options.tune](StoreOptions& store) {
      store.region.tick = RegionOptions().tick;
      tune(store);
    };
    return options;
  }
};

}  // namespace orrery
