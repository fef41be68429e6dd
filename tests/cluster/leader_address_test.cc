#include <doctest/doctest.h>

#include "client/region_finder.h"
#include "client/store_tracker.h"
#include "client/txn/region_caller.h"
#include "faults/cluster/client_host.h"
#include "faults/inject/message_filters.h"
#include "runtime/address_book.h"
#include "tests/cluster/ailing_cluster.h"

// A client finds a leader on a store that its cluster file does not list.

namespace orrery {
namespace {

constexpr StoreId kUnlistedStore(4);

/// The first regions go to the stores that register first, so the fourth starts late, and gets no replica.
class ClusterWithIdleStore : public AilingCluster {
 public:
  ClusterWithIdleStore()
      : AilingCluster(
            {.stores = 4, .clients = 1, .configure = [](StoreConfig& config) { config.placement.plans = false; }},
            kUnlistedStore) {
    cluster.Boot(kUnlistedStore);
    Pass(seconds(20));
  }
};

class UnlistedStoreScene {
 public:
  UnlistedStoreScene() {
    ClientAddresses().Remove(NodeIdOf(kUnlistedStore));
    REQUIRE(Read().ok());
  }

  /// A split makes the client cache a route with the new member, without a lookup.
  void MoveLeaderOfKey() {
    const RegionId region = test_.cluster.Overview().regions.back().region.id;
    AddMember(region, "");
    test_.Ask([](PdClient& pd, AdminClient& admin, Deadline deadline) {
      const RegionId lower(pd.GetIds(1, deadline).value());
      REQUIRE(admin.Split(RowKey(KeyMode::kTransactional, Keyspace(), "a"), lower, deadline).ok());
    });
    REQUIRE(Read().ok());
    MoveLeader(region);
  }

  /// `address` is the one that the group's membership records.
  void AddMember(RegionId region, const std::string& address) {
    Administer(region, [&](AdminClient& group, Deadline deadline) {
      return group.ChangeMembers({{.store = kUnlistedStore, .address = address}}, {}, deadline);
    });
  }

  void MoveLeader(RegionId region) {
    Administer(region,
               [](AdminClient& group, Deadline deadline) { return group.TransferLeader(kUnlistedStore, deadline); });
    test_.Pass(seconds(20));
    REQUIRE(test_.cluster.simulated().oracle().LeaderOf(region) == kUnlistedStore);
    REQUIRE_FALSE(ClientAddresses().Find(NodeIdOf(kUnlistedStore)).has_value());
  }

  void RemoveFounders(RegionId region) {
    Administer(region, [](AdminClient& group, Deadline deadline) {
      return group.ChangeMembers({}, {StoreId(1), StoreId(2), StoreId(3)}, deadline);
    });
    test_.Pass(seconds(20));
  }

  Status Read() {
    Status status;
    REQUIRE(test_.cluster.RunOnClients({[&](faults::ClientHost& host) {
      const Deadline deadline = host.DeadlineIn(seconds(20));
      const auto transaction = host.transactions().Begin({}, deadline);
      status = transaction.ok() ? (*transaction)->Get("key", deadline).status() : transaction.status();
    }}));
    return status;
  }

  void FilterAtClient(const sim::MessageFilter& filter) { test_.world().Filter({client_}, {}, filter); }
  AddressBook& ClientAddresses() { return test_.world().RuntimeOf(client_).addresses; }

  const std::string true_address = faults::SimCluster::AsMember(kUnlistedStore).address;

 private:
  void Administer(RegionId region, const std::function<Status(AdminClient&, Deadline)>& change) {
    REQUIRE(test_.cluster.Run([&](KvClient& kv, AdminClient& admin) {
      AdminClient group(test_.Operator(), admin.rpc(), kv, region);
      REQUIRE(change(group, Deadline::After(test_.cluster.Now(), seconds(50))).ToString() == "OK");
    }));
  }

  const NodeId client_ = faults::SimCluster::ClientNode(0);
  ClusterWithIdleStore test_;
};

TEST_CASE("Leader address: a follower's refusal is enough to reach the leader") {
  UnlistedStoreScene scene;
  scene.MoveLeaderOfKey();
  scene.FilterAtClient(faults::DropMethod(RpcMethod(KvMethod::kRegions).number()));
  CHECK(scene.Read().ToString() == "OK");
}

TEST_CASE("Leader address: a client looks it up if refusals lack it, as those of release 0.2.0 do") {
  UnlistedStoreScene scene;
  scene.MoveLeaderOfKey();
  errorpb::KnownLeader leader;
  leader.set_address(scene.true_address);
  const auto hidden = std::make_shared<int>(0);
  scene.FilterAtClient([hidden, field = leader.SerializeAsString()](Channel, Bytes& message) {
    constexpr char kUnknownFieldTag = 15 << 3 | 2;
    if (const size_t at = message.find(field); at != Bytes::npos) {
      message[at] = kUnknownFieldTag;
      ++*hidden;
    }
    return true;
  });
  CHECK(scene.Read().ToString() == "OK");
  CHECK(*hidden > 0);
}

TEST_CASE("Leader address: a member of the placement driver is found at its present address") {
  UnlistedStoreScene scene;
  scene.AddMember(kPdRegion, "before-the-move:1");
  scene.MoveLeader(kPdRegion);
  CHECK(scene.Read().ToString() == "OK");
  CHECK(scene.ClientAddresses().Find(NodeIdOf(kUnlistedStore)).value_or("none") == scene.true_address);
}

TEST_CASE("Leader address: stores that have left the placement driver say where it is") {
  UnlistedStoreScene scene;
  scene.AddMember(kPdRegion, scene.true_address);
  scene.MoveLeader(kPdRegion);
  scene.RemoveFounders(kPdRegion);
  CHECK(scene.Read().ToString() == "OK");
}

TEST_CASE("Leader address: a client whose store is cut off finds a leader that joined the region afterwards") {
  constexpr StoreId kCutOff(2);
  std::vector<StoreId> endpoints;
  SUBCASE("it knows another store") {
    endpoints = {kCutOff, StoreId(1)};
  }
  SUBCASE("it knows no other store") {
    endpoints = {kCutOff};
  }
  Cluster cluster({.stores = 4, .clients = 1});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  cluster.world().Partition({NodeIdOf(kCutOff)}, {NodeId(1), NodeId(3), NodeIdOf(kUnlistedStore)});
  REQUIRE(cluster.Put("a", "2").ok());
  REQUIRE(cluster.Change({kUnlistedStore}, {kCutOff}).ok());
  REQUIRE(cluster.RunOnClients({[&](faults::ClientHost& host) {
    REQUIRE(host.admin().TransferLeader(kUnlistedStore, host.DeadlineIn(seconds(10))).ok());
    host.runtime().scheduler.SleepFor(seconds(1));
    const Deadline deadline = host.DeadlineIn(seconds(10));
    RegionCaller regions(host.runtime(), host.rpc(), {.stores = endpoints});
    kvrpcpb::RawGetRequest request;
    request.set_key("a");
    kvrpcpb::RawGetResponse response;
    const Status read = regions.AtPlace({RowKey(KeyMode::kRaw, Keyspace(), "a")}, deadline, [&](const auto& route) {
      return regions.Ask(route, StoreMethod::kRawGet, request, response, deadline);
    });
    REQUIRE(read.ToString() == "OK");
    CHECK(regions.Locate({RowKey(KeyMode::kRaw, Keyspace(), "a")}, deadline).value()->router.Target() ==
          kUnlistedStore);
    CHECK(response.value() == "2");
    CHECK(KvClient(host.runtime(), host.rpc(), {.stores = endpoints}).Get("a", host.DeadlineIn(seconds(10))).ok());
  }}));
}

TEST_CASE("Store tracking: an idle client outlasts the only store that it began with") {
  constexpr StoreId kInitial = kUnlistedStore;  // It leads nothing.
  ClusterWithIdleStore test;
  const NodeId client = faults::SimCluster::ClientNode(0);
  const auto gone = std::make_shared<bool>(false);
  test.world().Filter({client}, {NodeIdOf(kInitial)}, [gone](Channel, Bytes&) { return !*gone; });
  REQUIRE(test.cluster.RunOnClients({[&](faults::ClientHost& host) {
    Runtime& runtime = host.runtime();
    for (const uint64_t other : {1, 2, 3}) runtime.addresses.Remove(NodeId(other));
    const Task tracker = TrackStores(runtime, host.rpc(), {kInitial});
    const ClientOptions options{.stores = {kInitial}};
    KvClient for_keys(runtime, host.rpc(), options);
    KvClient for_members(runtime, host.rpc(), options);
    PdClient pd(runtime, host.rpc(), options.stores);
    runtime.scheduler.SleepFor(seconds(3));
    *gone = true;
    CHECK(for_keys.Regions("", "", host.DeadlineIn(seconds(20))).ok());
    CHECK(AdminClient(runtime, host.rpc(), for_members).Members(host.DeadlineIn(seconds(20))).ok());
    CHECK(pd.GetTimestamp(host.DeadlineIn(seconds(20))).ok());

    // A store that answers a lookup takes turns with the initial one from then on.
    RegionFinder finder(runtime, host.rpc(), options.stores, seconds(1));
    const KeyPlace place{.row_key = RowKey(KeyMode::kTransactional, Keyspace(), "key")};
    REQUIRE_FALSE(finder.Find(place, host.DeadlineIn(seconds(20))).ok());
    REQUIRE(finder.Find(place, host.DeadlineIn(seconds(20))).ok());
    const StoreId found = finder.router().Target();
    finder.AskAnother();
    CHECK(finder.router().Target() == kInitial);
    finder.AskAnother();
    CHECK(finder.router().Target() == found);
  }}));
}

}  // namespace
}  // namespace orrery
