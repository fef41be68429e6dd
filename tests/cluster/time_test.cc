// The cluster's time against the clocks of its stores.

#include <doctest/doctest.h>

#include "api/pd/pd_admin_api.h"
#include "faults/cluster/client_host.h"
#include "pd/timestamp_oracle.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery {
namespace {

struct TimeScene {
  TimeScene() {
    REQUIRE(cluster.Initialise().ok());
    cluster.world().RunFor(seconds(10));
  }

  int64_t LeadMs() {
    int64_t lead_ms = 0;
    REQUIRE(cluster.RunOnClients({[&](faults::ClientHost& host) {
      const Timestamp now = host.pd().GetTimestamp(host.DeadlineIn(seconds(30))).value();
      lead_ms = static_cast<int64_t>(PhysicalMs(now) - WallMs(host.runtime().clock));
    }}));
    return lead_ms;
  }
  Status Advance(uint64_t by_ms) {
    Status status;
    REQUIRE(cluster.RunOnClients({[&](faults::ClientHost& host) {
      const Bytes request = EncodePd(WallMs(host.runtime().clock) + by_ms);
      status = host.pd().Ask(PdAdminMethod::kAdvanceTime, request, host.DeadlineIn(seconds(30))).status();
    }}));
    return status;
  }

  Cluster cluster{{.stores = 1, .founders = 1, .clients = 1, .placement = true, .replicas = 1, .status_pages = true}};
};

TEST_CASE("Time: restarts of the placement driver do not add up") {
  TimeScene scene;
  for (int restarts = 0; restarts < 12; ++restarts) {
    scene.cluster.Crash(StoreId(1));
    scene.cluster.Boot(StoreId(1));
    CHECK(scene.LeadMs() <= 3000);
  }
  scene.cluster.world().RunFor(seconds(4));
  CHECK(std::abs(scene.LeadMs()) < 100);
}

TEST_CASE("Time: a client that takes all timestamps does not move it") {
  TimeScene scene;
  REQUIRE(scene.cluster.RunOnClients({[&](faults::ClientHost& host) {
    const Bytes request = EncodePd(TakeRequest{.count = TimestampOracle::kBatchMax});
    for (int round = 0; round < 20; ++round) {
      std::vector<RpcCall> calls;
      for (int i = 0; i < 200; ++i) {
        calls.push_back(
            host.rpc().CallAsync(Endpoint{NodeId(1)}, PdMethod::kTimestamps, request, host.DeadlineIn(seconds(5))));
      }
      for (RpcCall& call : calls) CHECK(call.Get().ok());
    }
  }}));
  CHECK(scene.LeadMs() < 100);
}

TEST_CASE("Time: a lead survives a restart, is reported, and shrinks") {
  TimeScene scene;
  CHECK(scene.Advance(uint64_t{1} << 50).code() == StatusCode::kInvalidArgument);
  scene.cluster.ExpectTimeAhead(milliseconds(20'500));
  REQUIRE(scene.Advance(20'500).ok());
  CHECK(scene.cluster.Page(StoreId(1), "/metrics").find("orrery_pd_time_lead_seconds 20.") != std::string::npos);
  scene.cluster.Crash(StoreId(1));
  scene.cluster.Boot(StoreId(1));
  CHECK(scene.LeadMs() > 15'000);
  scene.cluster.world().RunFor(seconds(620));
  CHECK(std::abs(scene.LeadMs()) < 100);
}

}  // namespace
}  // namespace orrery
