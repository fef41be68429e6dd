#include "api/proto/etcdserverpb.pb.h"
#include "api/timestamp.h"
#include "tests/cluster/tikv/routing_client.h"

namespace orrery::tikv_scene {
namespace {

RoutingClient::Answer AskMemberForTimestamps(RoutingClient& client, uint64_t store,
                                             const std::vector<uint32_t>& counts) {
  std::vector<Bytes> requests;
  for (const uint32_t count : counts) {
    pdpb::TsoRequest request;
    request.set_count(count);
    requests.push_back(request.SerializeAsString());
  }
  return client.Send(store, faults::kPdTxnPort, "/pdpb.PD/Tso", requests);
}

/// Every batch of one stream must lie above `newest`, which it raises.
void CheckTimestampsAt(RoutingClient& client, uint64_t store, uint64_t& newest) {
  const std::vector<uint32_t> counts = {1, 1000, 3};
  const RoutingClient::Answer answer = AskMemberForTimestamps(client, store, counts);
  REQUIRE(answer.messages.size() == counts.size());
  for (size_t i = 0; i < counts.size(); ++i) {
    pdpb::TsoResponse response;
    REQUIRE(response.ParseFromString(answer.messages[i]));
    const pdpb::Timestamp& time = response.timestamp();
    const uint64_t last =
        MakeTimestamp(static_cast<uint64_t>(time.physical()), static_cast<uint64_t>(time.logical())).value();
    CHECK(response.count() == counts[i]);
    CHECK(last >= newest + counts[i]);
    newest = last;
  }
}

}  // namespace

TEST_CASE("Timestamp forwarding: every member serves increasing timestamps unless it is cut off") {
  Cluster cluster({.placement = true, .tikv_doors = true});
  REQUIRE(cluster.Initialise().ok());
  uint64_t newest = 0;
  for (uint64_t isolated = 1; isolated <= kStores; ++isolated) {
    const uint64_t second = isolated % kStores + 1;
    const uint64_t third = second % kStores + 1;
    const auto partition =
        cluster.world().Partition({NodeIdOf(StoreId(isolated))}, {NodeIdOf(StoreId(second)), NodeIdOf(StoreId(third))});
    REQUIRE(cluster.Run([&](KvClient&, AdminClient&) {
      RoutingClient client(cluster);
      client.Sleep(seconds(10));
      for (const uint64_t store : {second, third, second, third}) {
        CheckTimestampsAt(client, store, newest);
        CHECK(AskMemberForTimestamps(client, store, {0}).status == "3");
      }
      CHECK(AskMemberForTimestamps(client, isolated, {1}).status == "14");
    }));
    cluster.world().Heal(partition);
  }
  CHECK(cluster.ProbeCount("server.pd.timestamps_forwarded") > 0);
}

TEST_CASE("Timestamp forwarding: a store that is no member names the members, and serves timestamps") {
  const auto open_pd_port = [](StoreConfig& config) {
    const std::string& own = config.doors.at(kTikvDoor);
    config.doors[kPdDoor] = own.substr(0, own.rfind(':')) + faults::kPdTxnPort;
  };
  Cluster cluster({.stores = 4, .placement = true, .tikv_doors = true, .configure = open_pd_port});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("first", "1").ok());
  REQUIRE(cluster.Run([&](KvClient&, AdminClient&) {
    RoutingClient client(cluster);
    client.Sleep(seconds(5));
    const auto ask = [&](uint64_t store, const char* path) {
      return client.Send(store, faults::kPdTxnPort, path, {""});
    };
    const auto members = ask(4, "/pdpb.PD/GetMembers").As<pdpb::GetMembersResponse>();
    CHECK(members.members_size() == kStores);
    CHECK(members.has_leader());
    CHECK(members.SerializeAsString() == ask(1, "/pdpb.PD/GetMembers").messages.at(0));
    CHECK(ask(4, "/etcdserverpb.Cluster/MemberList").As<etcdserverpb::MemberListResponse>().members_size() == kStores);
    CHECK(ask(4, "/pdpb.PD/IsBootstrapped").As<pdpb::IsBootstrappedResponse>().bootstrapped());
    uint64_t newest = 0;
    CheckTimestampsAt(client, 4, newest);
  }));
  cluster.world().Partition({NodeId(4)}, {NodeId(1), NodeId(2), NodeId(3)});
  REQUIRE(cluster.Run([&](KvClient&, AdminClient&) {
    CHECK(RoutingClient(cluster).Send(4, faults::kPdTxnPort, "/pdpb.PD/GetMembers", {""}).status == "14");
    CHECK(RoutingClient(cluster).Send(4, faults::kPdTxnPort, "/pdpb.PD/IsBootstrapped", {""}).status == "14");
  }));
}

}  // namespace orrery::tikv_scene
