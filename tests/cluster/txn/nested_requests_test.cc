#include <doctest/doctest.h>

#include "client/manual_transaction.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/secured_scene.h"
#include "tests/cluster/transaction_scene.h"

// Some requests wait for requests that their store sends. They must not keep those out of a full store.

namespace orrery {
namespace {

/// Of the region that holds `key`, once it has a leader.
RegionOverview RegionOf(PdClient& pd, const Bytes& key, Deadline deadline) {
  const PdOverview overview = pd.Overview(deadline).value();
  const auto holds = [&](const RegionOverview& known) { return known.region.Contains(TxnRow(key)); };
  const auto found = std::ranges::find_if(overview.regions, holds);
  REQUIRE(found != overview.regions.end());
  return *found;
}

TEST_CASE("Nested requests: readers that fill a store with ResolveLock do not keep its own questions out") {
  size_t requests_max = 1;
  SUBCASE("the limit of all requests") {}
  SUBCASE("the limit of transactional requests") {
    requests_max = StoreOptions().requests_max;
  }
  const auto story = [&](SecuredScene& scene) {
    TransactionClient client(scene.runtime, scene.rpc, scene.pd, {.stores = SecuredScene::kAllStores});
    const Deadline deadline = scene.In(seconds(60));
    const ManualTransaction writer{
        .regions = client.regions(), .start = client.Now(deadline).value(), .primary = "app/key", .ttl_ms = 100};
    REQUIRE(writer.Prewrite(writer.primary, "new", deadline).ok());
    scene.runtime.scheduler.SleepFor(seconds(5));
    const RegionOverview region = RegionOf(scene.pd, writer.primary, deadline);
    kvrpcpb::ResolveLockRequest request;
    request.mutable_context()->set_region_id(region.region.id.value());
    request.set_start_version(writer.start.value());
    request.add_keys(writer.primary);
    scene.Become("reader");
    // In two waves, because a client that has been refused for long gets a place of its own.
    std::vector<RpcCall> calls;
    for (int wave = 0; wave < 2; ++wave) {
      for (size_t i = 0; i < std::clamp<size_t>(requests_max, 2, 4200); ++i) {
        calls.push_back(scene.rpc.CallAsync(Endpoint{NodeIdOf(region.leader)}, StoreMethod::kKvResolveLock,
                                            request.SerializeAsString(), scene.In(seconds(3))));
      }
      scene.runtime.scheduler.SleepFor(milliseconds(501));
    }
    const RpcReply first = calls.front().Get();
    kvrpcpb::ResolveLockResponse response;
    CHECK(first.status.ToString() == "OK");
    CHECK(response.ParseFromString(first.payload));
    CHECK(response.ShortDebugString() == "");
    scene.Become("root");
    CHECK_FALSE(writer.Inspect(writer.primary, deadline)->has_lock());
  };
  SecuredScene::Tell(story, false, requests_max);
}

TEST_CASE("Nested requests: two stores that are full of follower reads give each other the read index") {
  Cluster cluster({.placement = true, .tune = [](StoreOptions& options) { options.requests_max = 1; }});
  TellWith(cluster, [&](const TransactionScene& scene) {
    scene.runtime.scheduler.SleepFor(seconds(10));
    const Deadline deadline = scene.In(seconds(60));
    AdminClient admin(scene.runtime, scene.rpc, scene.kv);
    REQUIRE(admin.Split(TxnRow("m"), RegionId(900), deadline).ok());
    scene.runtime.scheduler.SleepFor(seconds(2));
    const Bytes keys[] = {"a", "z"};
    const RegionId regions[] = {RegionOf(scene.pd, keys[0], deadline).region.id,
                                RegionOf(scene.pd, keys[1], deadline).region.id};
    // The placement driver moves leaders, too, so it is given time to come to rest.
    StoreId leaders[2];
    while (true) {
      scene.runtime.scheduler.SleepFor(seconds(5));
      for (const int i : {0, 1}) leaders[i] = RegionOf(scene.pd, keys[i], deadline).leader;
      if (leaders[0] != leaders[1]) break;
      const StoreId other(leaders[1].value() % 3 + 1);
      const RegionWish wish{.kind = RegionWish::Kind::kTransfer, .region = regions[1], .to = other};
      scene.pd.ChangeRegion(wish, deadline).IgnoreError();  // One may be under way.
    }
    kvrpcpb::GetRequest get;
    get.mutable_context()->set_replica_read(true);
    get.set_version(scene.transactions.Now(deadline).value().value());
    std::vector<RpcCall> calls;
    for (const int i : {0, 1}) {
      get.mutable_context()->set_region_id(regions[i].value());
      get.set_key(keys[i]);
      calls.push_back(scene.rpc.CallAsync(Endpoint{NodeIdOf(leaders[1 - i])}, StoreMethod::kKvGet,
                                          get.SerializeAsString(), deadline));
    }
    for (RpcCall& call : calls) {
      kvrpcpb::GetResponse response;
      REQUIRE(response.ParseFromString(call.Get().payload));
      CHECK(response.ShortDebugString() == "not_found: true");
    }
    CHECK(cluster.ProbeCount("server.txn.follower_read") == 2);
  });
}

}  // namespace
}  // namespace orrery
