#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "api/cluster_api.h"
#include "api/keys.h"
#include "faults/cluster/sim_cluster.h"
#include "raft/region/snapshot_message.h"
#include "runtime/clock.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "server/health/diagnosis.h"
#include "tests/cluster/cluster_fixture.h"

// Broken links, slow stores and thin links that do not heal, and what the cluster says of them. Times are simulated.

namespace orrery {
namespace {

using Kinds = std::set<std::string>;

/// A cluster with a placement driver, the default tick, and nine raw regions.
class AilingCluster {
 public:
  explicit AilingCluster(Cluster::Options options = {}) : cluster(WithDefaults(std::move(options))) {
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
  Runtime& Operator() { return world().RuntimeOf(faults::kOperatorNode); }
};

TEST_CASE("Broken link: whichever it is, every store reaches the placement driver again, and health names it") {
  for (uint64_t variant = 0; variant < 9; ++variant) {
    CAPTURE(variant);
    AilingCluster test({.seed = variant + 1});
    CHECK(test.Problems().empty());
    const NodeId a(variant % 3 + 1);
    const NodeId b((variant + 1) % 3 + 1);
    if (variant / 3 != 0) test.world().Partition({a}, {b}, sim::Symmetry::kOneWay);
    if (variant / 3 != 1) test.world().Partition({b}, {a}, sim::Symmetry::kOneWay);
    test.Pass(seconds(12));
    for (const uint64_t store : {1, 2, 3}) CHECK(test.IsReady(store));
    CHECK(test.WriteEverywhere() < seconds(1));
    test.Pass(seconds(60));
    CHECK(test.Problems() == Kinds{"broken_link"});
    CHECK(test.cluster.ProbeCount("server.relay.chosen") == 2);
    CHECK(test.MayStop(a.value()));
    CHECK_FALSE(test.MayStop((variant + 2) % 3 + 1));  // The relay.
    test.world().HealNetwork();
    test.Pass(seconds(10));
    CHECK(test.Problems().empty());
  }
}

TEST_CASE("Slow store: it leads nothing within 30 s, and leaders return once") {
  for (const std::string_view cause : {"network", "disk", "cpu"}) {
    CAPTURE(cause);
    AilingCluster test;
    const NodeId slow(test.PdLeader());
    const Duration usual = test.WriteEverywhere();
    const auto pass = [&](Duration span, bool is_slow) {
      for (const Duration end = test.world().Now() + span; test.world().Now() < end; test.Pass(milliseconds(400))) {
        if (is_slow && cause == "cpu") test.world().PauseFor(slow, milliseconds(370));
        if (cause == "disk") CHECK(test.cluster.Put("key", "value").ok());
      }
    };
    if (cause == "network") test.world().SlowLink({slow}, {NodeId(1), NodeId(2), NodeId(3)}, 1000);
    if (cause == "disk") test.world().SetDiskSlow(slow, 200);
    pass(seconds(30), true);
    CHECK(test.Leaders(slow.value()) == 0);
    CHECK(test.Problems().contains("slow_store"));
    test.WriteEverywhere();  // The client finds the new leaders.
    CHECK(test.WriteEverywhere() < 2 * usual);
    const uint64_t handed_over = test.cluster.ProbeCount("server.leader.handed_over");
    pass(seconds(60), true);
    test.world().HealNetwork();
    test.world().SetDiskSlow(slow, 1);
    pass(seconds(25), false);
    CHECK(test.Leaders(slow.value()) == 0);
    pass(seconds(30), false);
    CHECK(test.Leaders(slow.value()) >= 3);
    CHECK(test.cluster.ProbeCount("server.leader.handed_over") == handed_over);
    CHECK(test.Problems().empty());
  }
}

TEST_CASE("Preferred zones: the first one that runs leads, and its store can still be drained") {
  AilingCluster test({.stores = 4, .configure = [](StoreConfig& config) {
                        config.placement.labels["zone"] = "z" + ToString(config.store);
                        config.placement.leader_zones = {"z2", "z3"};
                      }});
  const auto leads_all_its_regions = [&](uint64_t store) {
    return std::ranges::all_of(test.cluster.Overview().regions, [&](const RegionOverview& each) {
      return each.leader == StoreId(store) || each.region.MemberOn(StoreId(store)) == nullptr;
    });
  };
  test.Pass(seconds(30));
  CHECK(test.PdLeader() == 2);
  CHECK(leads_all_its_regions(2));
  test.cluster.Crash(StoreId(2));
  test.Pass(seconds(15));
  CHECK(test.PdLeader() == 3);
  CHECK(leads_all_its_regions(3));
  test.cluster.Boot(StoreId(2));
  test.Pass(seconds(15));
  CHECK(leads_all_its_regions(2));
  test.Ask([](PdClient& pd, AdminClient&, Deadline deadline) {
    CHECK(pd.ChangeStore(PdMethod::kDrainStore, StoreId(2), deadline).ok());
  });
  test.Pass(seconds(60));
  CHECK(test.cluster.Overview().stores.at(1).replicas == 0);
}

TEST_CASE("Maintenance: leaders stay away across a restart, and no second store may stop meanwhile") {
  AilingCluster test;
  const uint64_t store = test.PdLeader();
  const uint64_t other = store % 3 + 1;
  test.SetMaintenance(store, true);
  test.Pass(seconds(2));
  CHECK(test.Leaders(store) == 0);
  CHECK_FALSE(test.IsReady(store));
  CHECK(test.Problems() == Kinds{"maintenance"});
  CHECK(test.MayStop(store));
  test.cluster.Crash(StoreId(store));
  CHECK_FALSE(test.MayStop(other));
  CHECK(test.MayStop(store));
  CHECK(test.Problems() == Kinds{"store_down", "missing_replicas"});
  test.cluster.Boot(StoreId(store));
  for (int look = 0; look < 20; ++look, test.Pass(milliseconds(50))) CHECK_FALSE(test.IsReady(store));
  test.Pass(seconds(30));
  CHECK(test.MayStop(other));
  CHECK(test.Leaders(store) == 0);
  test.SetMaintenance(store, false);
  test.Pass(seconds(15));
  CHECK(test.Leaders(store) >= 3);
  CHECK(test.IsReady(store));
}

TEST_CASE("Health: clocks, zones and a lost majority are found, and the metrics say the same") {
  AilingCluster test({.stores = 4, .configure = [](StoreConfig& config) {
                        config.placement.labels["zone"] =
                            "z" + std::to_string(std::max<uint64_t>(config.store.value(), 2));
                      }});
  test.Pass(seconds(60));
  CHECK(test.Problems() == Kinds{"majority_in_one_zone"});
  test.world().StepWallClock(NodeId(4), -minutes(1));
  test.Pass(seconds(10));
  CHECK(test.Problems() == Kinds{"majority_in_one_zone", "wrong_clock"});
  const std::string metrics = test.cluster.Page(StoreId(test.PdLeader()), "/metrics");
  CHECK(metrics.find("\norrery_health_problems{kind=\"wrong_clock\",severity=\"warning\"} 1\n") != std::string::npos);
  CHECK(metrics.find("\norrery_health_ok 0\n") != std::string::npos);
  for (const uint64_t store : {3, 4}) test.cluster.Crash(StoreId(store));
  test.Pass(seconds(10));
  CHECK(Diagnose(test.Survey()).front().kind == "no_leader");
  CHECK_FALSE(test.MayStop(1));
}

void KeepNoLog(StoreOptions& options) {
  options.region.log_bytes_max = 1000;
  options.region.log_entries_min = 0;
}

/// Store 3 needs snapshots of about 4 MB, which it is sent when it boots. Returns their size.
size_t LeaveStoreBehind(AilingCluster& test, size_t value_bytes) {
  constexpr size_t kBytes = 4'000'000;
  test.cluster.Crash(StoreId(3));
  Random random(1);
  for (size_t key = 0; key < kBytes / value_bytes; ++key) {
    Bytes value(value_bytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random.Below(256));
    REQUIRE(test.cluster.Put(std::to_string(key % 2) + "/" + std::to_string(key), value).ok());
  }
  test.Pass(seconds(5));
  return kBytes;
}

TEST_CASE("Thin link: snapshots are sent once, let other messages pass, and the other stores wait for them") {
  for (const size_t value_bytes : {10'000, 2'000'000}) {
    CAPTURE(value_bytes);
    AilingCluster test({.tune = KeepNoLog});
    const size_t bytes = LeaveStoreBehind(test, value_bytes);
    size_t sent = 0;
    test.world().Filter({}, {NodeId(3)}, [&sent](Channel channel, Bytes& message) {
      if (channel == Channel::kSnapshot && DecodeSnapshotMessage(message).ok()) sent += message.size();
      return true;
    });
    test.world().ThinLink({NodeId(1), NodeId(2)}, {NodeId(3)}, 125'000);
    test.cluster.Boot(StoreId(3));
    test.Pass(seconds(10));
    const ClusterFindings findings = test.Survey();
    CHECK_FALSE(ObstaclesToStopping(findings, StoreId(2)).empty());
    for (const clusterpb::Link& link : findings.Find(StoreId(3))->activity()->links())
      CHECK(link.round_trip_us() < 400'000);
    test.Pass(seconds(35));
    CHECK(test.MayStop(2));
    CHECK(sent > bytes);
    CHECK(sent < bytes + bytes / 10);
  }
}

TEST_CASE("Snapshots: a store sends no more than its rate limit") {
  AilingCluster test({.tune = [](StoreOptions& options) {
    KeepNoLog(options);
    options.region.snapshot_bytes_per_second = 100'000;
  }});
  LeaveStoreBehind(test, 10'000);
  test.cluster.Boot(StoreId(3));
  test.Pass(seconds(19));
  CHECK_FALSE(test.MayStop(2));
  test.Pass(seconds(26));
  CHECK(test.MayStop(2));
}

}  // namespace
}  // namespace orrery
