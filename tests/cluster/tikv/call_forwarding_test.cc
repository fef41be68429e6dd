#include "api/keys/keys.h"
#include "api/proto/tikvpb.pb.h"
#include "faults/cluster/sim_cluster.h"
#include "tests/cluster/tikv/routing_client.h"

namespace orrery::tikv_scene {

TEST_CASE("Call forwarding: every member serves the placement driver's calls on request") {
  Cluster cluster({.placement = true, .tikv_doors = true});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("k", "v").ok());
  REQUIRE(cluster.Run([&](KvClient&, AdminClient&) {
    RoutingClient client(cluster);
    const auto served = [&] {
      size_t count = 0;
      for (uint64_t store = 1; store <= kStores; ++store) {
        const RoutingClient::Answer answer = client.Send(store, faults::kPdV2Port, "/pdpb.PD/GetAllStores", {""});
        count += answer.status == "0" && answer.As<pdpb::GetAllStoresResponse>().stores_size() == 3 ? 1 : 0;
      }
      return count;
    };
    CHECK(served() == 1);
    client.headers = {{"pd-forwarded-host", "http://any"}};
    CHECK(served() == kStores);
  }));
}

TEST_CASE("Call forwarding: a follower serves single calls and batches for a leader that it reaches through a relay") {
  Cluster cluster({.placement = true, .tikv_doors = true});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("k", "v").ok());
  kvrpcpb::RawGetRequest get;
  get.set_key("k");
  REQUIRE(cluster.Run([&](KvClient&, AdminClient&) {
    *get.mutable_context() = ContextOf(RoutingClient(cluster).Locate(RowKey(KeyMode::kRaw, Keyspace(), "k")));
  }));
  get.mutable_context()->set_api_version(kvrpcpb::APIVersion::V1);
  const StoreId leader(get.context().peer().store_id());
  const uint64_t follower = leader.value() % kStores + 1;
  cluster.world().Partition({NodeIdOf(leader)}, {NodeId(follower)});
  cluster.world().RunFor(seconds(8));
  REQUIRE(cluster.Run([&](KvClient&, AdminClient&) {
    RoutingClient client(cluster);
    const auto ask = [&] {
      return client.Send(follower, faults::kStorePort, "/tikvpb.Tikv/RawGet", {get.SerializeAsString()});
    };
    CHECK(ask().As<kvrpcpb::RawGetResponse>().has_region_error());
    client.headers = {{"tikv-forwarded-host", "no-store:1"}};
    CHECK(ask().status == "14");
    client.headers = {{"tikv-forwarded-host", cluster.simulated().GrpcAddressesOf(leader).store}};
    CHECK(ask().As<kvrpcpb::RawGetResponse>().value() == "v");
    CHECK(client.Send(follower, faults::kStorePort, "/tikvpb.Tikv/RawGet", {"\xff"}).status == "3");

    tikvpb::BatchCommandsRequest batch;
    batch.add_request_ids(7);
    *batch.add_requests()->mutable_raw_get() = get;
    const RoutingClient::Answer answer = client.Send(follower, faults::kStorePort, "/tikvpb.Tikv/BatchCommands",
                                                     {batch.SerializeAsString(), batch.SerializeAsString()});
    CHECK(answer.status == "0");
    CHECK(answer.messages.size() == 2);
    CHECK(answer.As<tikvpb::BatchCommandsResponse>().responses(0).raw_get().value() == "v");
  }));

  // The client may have given up while the leader stood still.
  cluster.world().PauseFor(NodeIdOf(leader), seconds(2));
  const uint64_t refused = cluster.ProbeCount("server.stall.request_refused");
  REQUIRE(cluster.Run([&](KvClient&, AdminClient&) {
    RoutingClient client(cluster);
    client.headers = {{"tikv-forwarded-host", cluster.simulated().GrpcAddressesOf(leader).store}};
    CHECK(client.Send(follower, faults::kStorePort, "/tikvpb.Tikv/RawGet", {get.SerializeAsString()}).status == "14");
  }));
  cluster.world().RunFor(seconds(2));
  CHECK(cluster.ProbeCount("server.stall.request_refused") == refused + 1);
}

}  // namespace orrery::tikv_scene
