#pragma once

#include <doctest/doctest.h>

#include "api/proto/kvrpcpb.pb.h"
#include "api/proto/pdpb.pb.h"
#include "api/protocol/grpc/grpc_test_client.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"
#include "tests/cluster/cluster_fixture.h"

/// What tests share that speak TiKV's protocol with a whole cluster in the simulated world.
namespace orrery::tikv_scene {

inline constexpr int kStores = 3;
inline const NodeId kClientNode(kClientNodeBit | 1);

/// A connection to one door.
class Visitor {
 public:
  Visitor(Cluster& cluster, const std::string& address)
      : runtime_(cluster.world().RuntimeOf(kClientNode)), stream_(Connect(runtime_, address)) {}

  /// Until the call is over, or has as many answers; false if the server hung up or was not reached.
  bool Await(int32_t call, size_t answers = SIZE_MAX) {
    if (stream_ == nullptr) return false;
    Bytes buffer(1 << 16, '\0');
    while (!client[call].over && client[call].messages.size() < answers) {
      const Deadline deadline = Deadline::After(runtime_.clock.Now(), seconds(20));
      const Bytes out = client.Produce();
      if (!out.empty() && !stream_->WriteAll(out, deadline).ok()) return false;
      const Result<size_t> got = stream_->Read(buffer, deadline);
      if (!got.ok() || *got == 0) return false;
      client.Feed(ByteView(buffer).substr(0, *got));
    }
    return true;
  }

  template <class Response, class Request>
  Response Ask(const std::string& path, const Request& request) {
    const int32_t call = client.Ask(path, request.SerializeAsString());
    REQUIRE(Await(call));
    status = client[call].headers.at("grpc-status");
    Response response;
    if (!client[call].messages.empty()) REQUIRE(response.ParseFromString(client[call].messages.front()));
    return response;
  }

  GrpcTestClient client;
  std::string status;  ///< Of the last call.

 private:
  static std::unique_ptr<Stream> Connect(Runtime& runtime, const std::string& address) {
    auto stream = runtime.streams.Connect(address, Deadline::After(runtime.clock.Now(), seconds(10)));
    return stream.ok() ? std::move(stream).value() : nullptr;
  }

  Runtime& runtime_;
  std::unique_ptr<Stream> stream_;
};

/// The address of the placement driver's leader for one kind of clients, as any member tells it.
inline std::string LeaderOf(Cluster& cluster, const std::string& port) {
  Visitor any(cluster, cluster.world().NameOf(NodeIdOf(StoreId(2))) + port);
  const auto members = any.Ask<pdpb::GetMembersResponse>("/pdpb.PD/GetMembers", pdpb::GetMembersRequest());
  CHECK(members.members_size() == kStores);
  REQUIRE(members.leader().client_urls_size() == 1);
  return members.leader().client_urls(0).substr(std::string("http://").size());
}

/// Where requests for a region go, and how they name it.
inline kvrpcpb::Context ContextOf(const pdpb::GetRegionResponse& found) {
  kvrpcpb::Context context;
  context.set_region_id(found.region().id());
  *context.mutable_region_epoch() = found.region().region_epoch();
  *context.mutable_peer() = found.leader();
  return context;
}

inline void Tell(const std::function<void(Cluster&, KvClient&)>& story, Duration limit = minutes(5)) {
  Cluster cluster({.placement = true, .tikv_doors = true});
  const bool ended = cluster.Run(
      [&](KvClient& kv, AdminClient& admin) {
        REQUIRE(cluster.Initialise(admin).ok());
        REQUIRE(kv.Put("first", "1", Deadline::After(cluster.Now(), seconds(30))).ok());
        story(cluster, kv);
      },
      limit);
  CHECK(ended);
  for (const sim::NodeExit& exit : cluster.world().exits()) CHECK(exit.reason.ToString() == "OK");
  CHECK(cluster.watch().violations().empty());
}

/// A new timestamp.
inline uint64_t NowAt(Visitor& pd) {
  const auto told = pd.Ask<pdpb::GetMinTSResponse>("/pdpb.PD/GetMinTS", pdpb::GetMinTSRequest()).timestamp();
  return (static_cast<uint64_t>(told.physical()) << 18) + static_cast<uint64_t>(told.logical());
}

/// The region of a key, which is encoded as the clients of this address do it.
inline pdpb::GetRegionResponse RegionAt(Visitor& pd, const Bytes& key) {
  pdpb::GetRegionRequest where;
  where.set_region_key(key);
  return pd.Ask<pdpb::GetRegionResponse>("/pdpb.PD/GetRegion", where);
}

/// The same, once the placement driver has spread the leaders of a new cluster.
inline pdpb::GetRegionResponse SettledRegionAt(Cluster& cluster, Visitor& pd, const Bytes& key) {
  cluster.world().RuntimeOf(kClientNode).scheduler.SleepFor(seconds(20));
  return RegionAt(pd, key);
}

inline std::string DoorOf(Cluster& cluster, uint64_t store) {
  return cluster.world().NameOf(NodeIdOf(StoreId(store))) + faults::kStorePort;
}

}  // namespace orrery::tikv_scene
