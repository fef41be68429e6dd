#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "client/settings_client.h"
#include "client/upgrade_client.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/node_time.h"
#include "tests/cluster/cluster_fixture.h"

// Upgrades, hanging disks, wrong clocks and settings, as an operator meets them. All times are simulated.

namespace orrery {
namespace {

/// A cluster with the default tick, and its operator.
class OperatedCluster {
 public:
  struct Shape {
    uint64_t stores = 3;
    uint64_t founders = 3;
    bool placement = true;
    uint32_t replicas = 3;
    std::set<uint64_t> old = {};  ///< The stores that boot as release 0.1.0.
    uint64_t seed = 1;
  };

  explicit OperatedCluster(const Shape& shape)
      : old(shape.old),
        cluster({.stores = shape.stores,
                 .seed = shape.seed,
                 .founders = shape.founders,
                 .placement = shape.placement,
                 .replicas = shape.replicas,
                 .status_pages = true,
                 .configure = [this](StoreConfig& config) { Configure(config); }}),
        shape_(shape) {
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(cluster.Put("first", "1").ok());
    Pass(seconds(3));
  }

  /// Runs `body` in the client's process, with a deadline ten seconds away.
  void Do(const std::function<void(UpgradeClient&, PdClient&, Deadline)>& body) {
    REQUIRE(cluster.Run([&](KvClient&, AdminClient& admin) {
      Runtime& runtime = cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1));
      std::vector<StoreId> members;
      for (uint64_t id = 1; id <= shape_.founders; ++id) members.emplace_back(id);
      PdClient pd(runtime, admin.rpc(), members);
      UpgradeClient upgrade(runtime, admin, shape_.placement ? &pd : nullptr);
      body(upgrade, pd, Deadline::After(cluster.Now(), seconds(10)));
    }));
  }
  Status Finalize() {
    Status status;
    Do([&](UpgradeClient& upgrade, PdClient&, Deadline deadline) { status = upgrade.Finalize(deadline); });
    return status;
  }
  UpgradeStatus Show() {
    Result<UpgradeStatus> status = UpgradeStatus();
    Do([&](UpgradeClient& upgrade, PdClient&, Deadline deadline) { status = upgrade.Show(deadline); });
    REQUIRE(status.ok());
    return *status;
  }
  Status Set(const ClusterSettings& changes) {
    Status status;
    Do([&](UpgradeClient&, PdClient& pd, Deadline deadline) {
      status = ChangeSettings(pd, changes, deadline).status();
    });
    return status;
  }
  /// How far a fresh timestamp is ahead of the client's wall clock.
  Duration TimeAhead() {
    Result<Timestamp> now = Timestamp();
    Do([&](UpgradeClient&, PdClient& pd, Deadline deadline) { now = pd.GetTimestamp(deadline); });
    REQUIRE(now.ok());
    const Duration wall(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)).clock.WallNow().nanos);
    return milliseconds(static_cast<int64_t>(PhysicalMs(*now))) - wall;
  }
  uint64_t PdLeader() {
    uint64_t leader = 0;
    Do([&](UpgradeClient&, PdClient& pd, Deadline deadline) {
      if (pd.GetTimestamp(deadline).ok()) leader = pd.believed_leader().value();
    });
    REQUIRE(leader != 0);
    return leader;
  }
  void Restart(uint64_t store) {
    cluster.Crash(StoreId(store));
    cluster.Boot(StoreId(store));
    Pass(seconds(6));
  }
  void Pass(Duration span) { cluster.world().RunFor(span); }
  bool IsUp(uint64_t store) { return cluster.world().IsUp(NodeId(store)); }
  Status LastExit() { return cluster.world().exits().back().reason; }

  std::set<uint64_t> old;
  std::map<uint64_t, Duration> ticks;
  bool lease_reads = true;
  Cluster cluster;

 private:
  void Configure(StoreConfig& config) {
    const uint64_t id = config.store.value();
    config.options.region.tick = ticks.contains(id) ? ticks[id] : milliseconds(100);
    config.options.region.lease_reads = lease_reads;
    config.placement.labels = {{"zone", std::to_string((id + 1) / 2)}};
    if (old.contains(id)) config.version_max = kFirstClusterVersion;
  }

  Shape shape_;
};

bool Mentions(const Status& status, std::string_view words) {
  return status.message().find(words) != std::string_view::npos;
}

TEST_CASE("Upgrade: a rollback works until the finalization, which needs every store") {
  for (const bool placement : {true, false}) {
    CAPTURE(placement);
    OperatedCluster test({.placement = placement, .old = {1, 2, 3}});
    for (const uint64_t store : {1, 2, 3}) {
      const Status refused = test.Finalize();
      CHECK(refused.code() == StatusCode::kVersionMismatch);
      CHECK(Mentions(refused, "store " + std::to_string(store)));
      test.old.erase(store);
      test.Restart(store);
    }
    test.cluster.Crash(StoreId(2));
    CHECK(test.Finalize().code() == StatusCode::kUnavailable);
    CHECK(test.Show().MayRollBack());
    test.old = {2};
    test.Restart(2);
    CHECK(test.IsUp(2));

    test.old = {};
    test.Restart(2);
    REQUIRE(test.Finalize() == Status::Ok());
    test.old = {3};
    test.cluster.ExpectExit(StoreId(3), StatusCode::kVersionMismatch);
    for (const uint64_t store : {1, 2, 3}) test.cluster.Crash(StoreId(store));
    for (const uint64_t store : {1, 2, 3}) test.Restart(store);
    CHECK_FALSE(test.IsUp(3));
    CHECK(test.LastExit().code() == StatusCode::kVersionMismatch);
    CHECK(test.Show().version == kClusterVersion);
    // Without a record in the placement driver, only the stopped store could say that it is prepared.
    CHECK(test.Finalize().code() == (placement ? StatusCode::kOk : StatusCode::kUnavailable));
    CHECK(test.cluster.Get("first") == "1");
  }
}

TEST_CASE("Upgrade: a finalization does not wait for a store that is rolled back in its middle") {
  for (const bool placement : {true, false}) {
    CAPTURE(placement);
    OperatedCluster test({.placement = placement});
    std::optional<Status> ended;
    test.cluster.Begin({[&](KvClient&, AdminClient& admin) {
      Runtime& runtime = test.cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1));
      PdClient pd(runtime, admin.rpc(), {StoreId(1), StoreId(2), StoreId(3)});
      ended = UpgradeClient(runtime, admin, placement ? &pd : nullptr).Finalize(Deadline::Never());
    }});
    test.cluster.world().RunUntil([&] { return test.cluster.ProbeCount("server.version.preparing") > 0; }, seconds(10));
    test.old = {3};
    test.Restart(3);
    test.Pass(seconds(30));
    REQUIRE(ended.has_value());
    CHECK(ended->code() == StatusCode::kUnknownOutcome);
    CHECK(Mentions(*ended, "store 3 runs 0.1.0"));
    test.old = {};
    test.Restart(3);
    CHECK(test.Finalize() == Status::Ok());
  }
}

TEST_CASE("Upgrade: a finalized cluster prepares a store that joins, and refuses an old one") {
  OperatedCluster test({.stores = 4});
  REQUIRE(test.Finalize().ok());
  test.cluster.Crash(StoreId(4));
  test.cluster.WipeDisk(StoreId(4));
  test.old = {4};
  test.cluster.ExpectExit(StoreId(4), StatusCode::kConflict);
  test.Restart(4);
  CHECK_FALSE(test.IsUp(4));
  CHECK(Mentions(test.LastExit(), "the cluster has version 5"));
  test.old = {};
  test.Restart(4);
  CHECK(test.Show().processes.at(3).prepared_version == kClusterVersion);
}

TEST_CASE("Upgrade: without a placement driver, a change of members does the same") {
  OperatedCluster test({.stores = 4, .placement = false, .old = {4}});
  REQUIRE(test.Finalize().ok());
  CHECK(test.cluster.Change({StoreId(4)}, {}).code() == StatusCode::kVersionMismatch);
  CHECK(test.Show().processes.size() == 3);
  test.old = {};
  test.Restart(4);
  REQUIRE(test.cluster.Change({StoreId(4)}, {}).ok());
  CHECK(test.Show().processes.at(3).prepared_version == kClusterVersion);
}

TEST_CASE("Hanging disk: whichever store it is, writes and timestamps are back within 10 s") {
  for (const uint64_t store : {1, 2, 3}) {
    CAPTURE(store);
    OperatedCluster test({.seed = store});
    test.cluster.world().SetDiskStuck(NodeId(store), true);
    const Duration began = test.cluster.world().Now();
    for (int i = 0; i < 3; ++i) {
      CHECK(test.cluster.Put("key", "value") == Status::Ok());
      test.Pass(seconds(1));
    }
    test.Pass(seconds(2));
    CHECK(test.PdLeader() != store);
    CHECK(test.cluster.world().Now() - began < seconds(10));
    CHECK(test.cluster.Page(StoreId(store), "/ready").find("the disk is slow") != std::string::npos);
    CHECK(test.cluster.Page(StoreId(store), "/metrics").find("\norrery_disk_slow 1") != std::string::npos);
    test.Pass(seconds(30));
    CHECK(test.cluster.Overview().stores.at(store - 1).leaders == 0);

    test.cluster.world().SetDiskStuck(NodeId(store), false);
    test.Pass(seconds(15));
    CHECK(test.cluster.Page(StoreId(store), "/ready").starts_with("HTTP/1.1 200"));
  }
}

TEST_CASE("Hanging disk: a leader hands over although it cannot apply the removal of its preferred successor") {
  for (const uint64_t distance : {1, 2, 3}) {
    CAPTURE(distance);
    OperatedCluster test({.stores = 4, .founders = 4, .placement = false});
    const StoreId leader = test.cluster.AwaitLeader();
    const StoreId leaving((leader.value() + distance - 1) % 4 + 1);
    test.cluster.world().SetDiskStuck(NodeIdOf(leader), true);
    REQUIRE(test.cluster.Run([&](KvClient&, AdminClient& admin) {
      CHECK_FALSE(admin.ChangeMembers({}, {leaving}, Deadline::After(test.cluster.Now(), milliseconds(500))).ok());
    }));
    test.Pass(seconds(8));
    CHECK(test.cluster.Put("key", "value") == Status::Ok());
    test.cluster.world().SetDiskStuck(NodeIdOf(leader), false);
  }
}

TEST_CASE("Dead store: handing it leaderships for balance does not hold up writes") {
  for (const uint64_t store : {1, 2, 3}) {
    CAPTURE(store);
    OperatedCluster test({.seed = store});
    const std::vector<Bytes> keys = {"a", "b", "c", "d", "e", "f"};
    REQUIRE(test.cluster.Run([&](KvClient&, AdminClient& admin) {
      uint64_t id = 1'000'000;
      for (const Bytes& key : keys) {
        const Deadline deadline = Deadline::After(test.cluster.Now(), seconds(10));
        REQUIRE(admin.Split(RowKey(KeyMode::kRaw, Keyspace(), key), RegionId(++id), deadline).ok());
      }
    }));
    test.Pass(seconds(8));
    test.cluster.Crash(StoreId(store));
    test.Pass(seconds(6));
    for (int round = 0; round < 5; ++round) {
      const Duration began = test.cluster.world().Now();
      for (const Bytes& key : keys) CHECK(test.cluster.Put(key, "value").ok());
      CHECK(test.cluster.world().Now() - began < seconds(1));
      test.Pass(seconds(2));
    }
  }
}

TEST_CASE("Hanging disk: nobody hands over when all of them hang") {
  OperatedCluster test({});
  for (const uint64_t store : {1, 2, 3}) test.cluster.world().SetDiskStuck(NodeId(store), true);
  test.Pass(seconds(10));
  CHECK(test.cluster.ProbeCount("server.disk.slow") == 3);
  CHECK(test.cluster.ProbeCount("server.leader.handed_over") == 0);
  for (const uint64_t store : {1, 2, 3}) test.cluster.world().SetDiskStuck(NodeId(store), false);
  CHECK(test.cluster.Put("key", "value").ok());
}

TEST_CASE("Clocks: one of three that is a day off does not move the time, and downtime is made up") {
  for (const Duration step : {Duration(hours(24)), Duration(-hours(24))}) {
    OperatedCluster test({});
    const uint64_t wrong = test.PdLeader() % 3 + 1;
    test.cluster.StepWallClock(NodeId(wrong), step);
    for (int round = 0; round < 30 && test.PdLeader() != wrong; ++round) {
      for (const uint64_t store : {1, 2, 3}) test.cluster.Crash(StoreId(store));
      test.Pass(minutes(10));
      for (const uint64_t store : {1, 2, 3}) test.cluster.Boot(StoreId(store));
    }
    REQUIRE(test.PdLeader() == wrong);
    CHECK(std::chrono::abs(test.TimeAhead()) < seconds(5));
    test.Pass(minutes(2));
    CHECK(std::chrono::abs(test.TimeAhead()) < seconds(5));
    CHECK(test.cluster.Page(StoreId(wrong), "/metrics").find("\norrery_pd_wrong_clocks 1") != std::string::npos);
  }
}

TEST_CASE("Clocks: the stores outvote a placement driver of one member") {
  OperatedCluster test({.stores = 3, .founders = 1});
  test.cluster.StepWallClock(NodeId(1), hours(24));
  test.Pass(minutes(2));
  CHECK(std::chrono::abs(test.TimeAhead()) < seconds(5));
  test.cluster.Crash(StoreId(1));
  test.Pass(minutes(10));
  test.cluster.Boot(StoreId(1));
  test.Pass(seconds(6));
  CHECK(std::chrono::abs(test.TimeAhead()) < seconds(5));
  CHECK(test.cluster.Page(StoreId(1), "/metrics").find("\norrery_pd_wrong_clocks 1") != std::string::npos);

  // Alone, it goes on from the time in its log.
  for (const uint64_t store : {2, 3}) test.cluster.Crash(StoreId(store));
  test.Restart(1);
  CHECK(std::chrono::abs(test.TimeAhead()) < seconds(15));
}

TEST_CASE("Clocks: two stores of three carry the time along, whether or not they founded the placement driver") {
  for (const uint64_t founders : {1, 2}) {
    OperatedCluster test({.stores = 3, .founders = founders});
    for (const uint64_t store : {2, 3}) test.cluster.StepWallClock(NodeId(store), hours(1));
    for (const uint64_t store : {1, 2, 3}) test.cluster.Crash(StoreId(store));
    for (const uint64_t store : {1, 2, 3}) test.cluster.Boot(StoreId(store));
    test.Pass(seconds(30));
    CHECK(std::chrono::abs(test.TimeAhead() - hours(1)) < seconds(5));
  }
}

TEST_CASE("Clocks: without a placement driver, every store takes the majority's time") {
  OperatedCluster test({.placement = false});
  const auto check_all = [&test] {
    const Duration wall(test.cluster.world().RuntimeOf(NodeId(3)).clock.WallNow().nanos);
    for (const uint64_t store : {1, 2, 3}) {
      const auto known_ms = static_cast<int64_t>(KnownTimeMs(*test.cluster.world().NodeOf(NodeId(store))));
      CHECK(std::chrono::abs(milliseconds(known_ms) - wall) < seconds(3));
    }
  };
  test.cluster.StepWallClock(NodeId(1), hours(24));
  test.Pass(seconds(20));
  check_all();
  test.Restart(1);
  check_all();
  test.cluster.StepWallClock(NodeId(3), hours(24));  // Now they are the majority.
  test.Pass(seconds(20));
  check_all();
}

TEST_CASE("Clocks: a store among those of release 00001bd still has a time") {
  OperatedCluster test({.placement = false, .old = {2, 3}});
  CHECK(KnownTimeMs(*test.cluster.world().NodeOf(NodeId(1))) > 0);
}

TEST_CASE("Lease settings: a store with another tick ends, unless nobody reads under a lease") {
  OperatedCluster test({});
  test.ticks[2] = milliseconds(50);
  test.cluster.ExpectExit(StoreId(2), StatusCode::kInvalidArgument);
  test.Restart(2);
  CHECK((test.IsUp(1) && !test.IsUp(2) && test.IsUp(3)));
  CHECK(Mentions(test.LastExit(), "this store has raft.tick_ms = 50"));

  test.lease_reads = false;
  for (const uint64_t store : {1, 3, 2}) test.Restart(store);
  CHECK((test.IsUp(1) && test.IsUp(2) && test.IsUp(3)));
}

TEST_CASE("A second placement driver: it is not founded over data, and stores with data refuse it") {
  OperatedCluster test({.stores = 3, .founders = 1});
  test.cluster.Crash(StoreId(1));
  test.cluster.WipeDisk(StoreId(1));
  test.Restart(1);
  REQUIRE(test.cluster.Run([&](KvClient&, AdminClient& admin) {
    const Deadline deadline = Deadline::After(test.cluster.Now(), seconds(5));
    CHECK(admin.IsNewCluster({{.store = StoreId(1)}}, {StoreId(2), StoreId(3)}, deadline).code() ==
          StatusCode::kConflict);
  }));
  test.cluster.Crash(StoreId(2));
  test.cluster.Crash(StoreId(3));
  test.cluster.ExpectViolation();  // The new group reuses the peer id of the lost one.
  test.cluster.ExpectExit(StoreId(2), StatusCode::kConflict);
  REQUIRE(test.cluster.Initialise().ok());
  test.Restart(2);
  CHECK_FALSE(test.IsUp(2));
  CHECK(Mentions(test.LastExit(), "has no record of it"));
}

TEST_CASE("Settings: the replica count changes online, and then a zone may be lost") {
  OperatedCluster test({.stores = 6, .founders = 1, .replicas = 1});
  CHECK(test.Set({{"replicas", "7"}}).code() == StatusCode::kConflict);
  for (const ClusterSettings& wrong :
       {ClusterSettings{{"replicas", "3"}, {"leader_moves", "0"}}, ClusterSettings{{"replicas", "3 "}},
        ClusterSettings{{"replica", "3"}}, ClusterSettings{{"down_after_ms", "1000"}},
        ClusterSettings{{"location_labels", "zone,,host"}}}) {
    CHECK(test.Set(wrong).code() == StatusCode::kInvalidArgument);
  }
  CHECK(test.cluster.Overview().replicas == 1);

  for (const size_t replicas : {5, 3}) {
    REQUIRE(test.Set({{"replicas", std::to_string(replicas)}}).ok());
    test.Pass(seconds(120));
    for (const RegionOverview& each : test.cluster.Overview().regions) {
      std::set<uint64_t> zones;
      for (const RegionMember& member : each.region.members) zones.insert((member.life.store.value() + 1) / 2);
      CHECK(each.region.members.size() == replicas);
      CHECK(zones.size() == 3);
    }
  }
  for (const uint64_t store : {3, 4}) test.cluster.Crash(StoreId(store));
  CHECK(test.cluster.Get("first") == "1");
  CHECK(test.cluster.Put("second", "2").ok());
}

}  // namespace
}  // namespace orrery
