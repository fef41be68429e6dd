#pragma once

#include <doctest/doctest.h>

#include <functional>

#include "client/upgrade_client.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/scenario/knobs.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery::faults {

/// An initialised cluster of three stores with a placement driver and one client process, configured as in a scenario.
class PdTestCluster : public Cluster {
 public:
  explicit PdTestCluster(bool tikv_clients, bool redis = false)
      : Cluster({.stores = 3,
                 .clients = 1,
                 .placement = true,
                 .redis = redis,
                 .labels = true,
                 .tikv_clients = tikv_clients,
                 .options = DrawStoreOptions(Random(7), false)},
                {.choices = {.seed = 7}}) {
    simulated().Initialise();
    Await([this] { return simulated().initialised(); });
  }

  /// Runs the world until `condition` holds; fails the test if it does not within minutes.
  void Await(const std::function<bool()>& condition) {
    REQUIRE(world().RunUntil(condition, minutes(5)) == sim::RunOutcome::kConditionMet);
  }
  void RunClient(const Body& body) { REQUIRE(RunOnClients({body}, minutes(5))); }
  /// Raises the cluster's version to the newest.
  void Finalize() {
    RunClient([](ClientHost& host) {
      UpgradeClient upgrade(host.runtime(), host.admin(), &host.pd());
      while (!upgrade.Finalize(host.DeadlineIn(seconds(5))).ok()) host.runtime().scheduler.SleepFor(seconds(1));
    });
  }
};

}  // namespace orrery::faults
