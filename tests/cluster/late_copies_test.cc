// When a workload must expect that a request takes effect after its answer.

#include "workloads/admin/late_copies.h"

#include <doctest/doctest.h>

#include "faults/cluster/client_host.h"
#include "faults/cluster/sim_observer.h"
#include "runtime/base/probe.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery {
namespace {

TEST_CASE("LateCopies: a prompt answer rules out a late attempt, unless an injection may have cut one short") {
  Cluster cluster({.stores = 1, .founders = 1, .clients = 1});
  const faults::SimObserver observer(cluster.simulated(), cluster.simulated().shape(),
                                     [](Duration span) { return span; });
  REQUIRE(cluster.RunOnClients({[&](faults::ClientHost& host) {
    const WorkloadClient client{
        .runtime = host.runtime(), .kv = host.kv(), .index = 0, .random = Random(1), .observer = &observer};
    const auto may_arrive_after = [&](const char* site) {
      LateCopies copies(client);
      copies.OnSending(client);
      client.runtime.probes.Hit(site);
      copies.OnAnswered(client);
      return copies.MayArrive(client);
    };
    CHECK(may_arrive_after("timeout.backup.hold_change"));
    CHECK(may_arrive_after("error.rpc.answer_lost"));
    CHECK_FALSE(may_arrive_after("backup.state_lost"));
  }}));
}

}  // namespace
}  // namespace orrery
