#include "faults/inject/message_filters.h"
#include "raft/region/snapshot/snapshot_message.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "storage/store_directory.h"
#include "tests/cluster/ailing_cluster.h"

// Bad links, slow stores and stuck regions that do not heal, and what the cluster says of them. Times are simulated.

namespace orrery {
namespace {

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

TEST_CASE("Bad link: one that flaps, is very slow or is saturated is bypassed and named, and leaders stay") {
  for (const std::string_view cause : {"flapping", "flapping fast", "slow", "saturated"}) {
    CAPTURE(cause);
    AilingCluster test;
    const NodeId a(test.PdLeader());
    const NodeId b(a.value() % 3 + 1);
    const Duration down = cause == "flapping" ? milliseconds(2500) : milliseconds(1400);
    const auto pass = [&](Duration span) {
      const Duration now = test.world().Now();
      for (Duration at{}; at < span && cause.starts_with("flapping"); at += down + seconds(1)) {
        test.world().Schedule(now + at, "flap" + std::to_string((now + at).count()), [&, at = now + at] {
          const sim::RuleId rule = test.world().Clog({a}, {b});
          test.world().Schedule(at + down, "heal" + std::to_string(at.count()), [&, rule] { test.world().Heal(rule); });
        });
      }
    };
    pass(seconds(150));
    if (cause == "slow") test.world().SlowLink({a}, {b}, 10'000);
    if (cause == "saturated") test.world().ThinLink({a}, {b}, 100);
    test.Pass(seconds(15));
    test.WriteEverywhere();  // The client finds the leaders.
    const uint64_t elections = test.cluster.simulated().oracle().elections();
    for (int look = 0; look < 20; ++look, test.Pass(milliseconds(4300))) {
      CHECK(test.WriteEverywhere() < seconds(1));
      const Kinds problems = test.Problems();
      CHECK((problems == Kinds{"slow_link"} || problems == Kinds{"broken_link"}));
    }
    CHECK(test.cluster.simulated().oracle().elections() <= elections + 4);  // The balancer's.
    test.Pass(seconds(60));
    test.world().HealNetwork();
    test.Pass(seconds(150));
    CHECK(test.Problems().empty());
  }
}

TEST_CASE("Stuck region: its writes do not keep the other regions of its store from being written") {
  for (const bool fills_window : {true, false}) {
    CAPTURE(fills_window);
    AilingCluster test({.tune = [fills_window](StoreOptions& options) {
      (fills_window ? options.write_bytes_max : options.region.pending_bytes_max) = 16 << 10;
      options.region.raft.uncommitted_bytes_max = 1;
    }});
    for (const uint64_t store : {2, 3}) test.SetMaintenance(store, true);
    test.Pass(seconds(10));
    test.WriteEverywhere();
    // Heartbeats pass, so the leader stays.
    const auto is_stuck = [](Channel channel, Bytes& message) {
      return channel == Channel::kRaft && message.find("xxxxxxxx") != Bytes::npos;
    };
    test.world().Filter({NodeId(1)}, {}, [&](Channel channel, Bytes& message) { return !is_stuck(channel, message); });
    const Cluster::Story stuck = [&](KvClient& kv, AdminClient&) {
      CHECK_FALSE(kv.Put("1k", Bytes(2000, 'x'), Deadline::After(test.cluster.Now(), seconds(20))).ok());
    };
    const Cluster::Story other = [&](KvClient& kv, AdminClient&) {
      test.Operator().scheduler.SleepFor(seconds(3));
      CHECK(kv.Put("5k", Bytes(2000, 'v'), Deadline::After(test.cluster.Now(), seconds(3))).ToString() == "OK");
    };
    std::vector<Cluster::Story> stories(30, stuck);
    stories.push_back(other);
    REQUIRE(test.cluster.RunAll(stories));
  }
}

TEST_CASE("Hanging disk: a store whose reads wait notices it without a write") {
  AilingCluster test({.stores = 4});
  const NodeId hanging(4);
  test.Pass(seconds(60));
  test.world().SetDiskStuck(hanging, true);
  test.Pass(seconds(10));
  const NodeLayers layers = LayersOf(*test.world().NodeOf(hanging)).value();
  REQUIRE(!layers.services.fitness().Describe().disk_slow());
  Task reader;
  test.world().RunInNode(hanging, [&](Runtime& runtime) {
    reader = runtime.domain.Spawn("reader", [&] {
      CHECK(layers.data.directory().engine().TakeSnapshot()->Sample({.family = ColumnFamily::kData}).ok());
    });
  });
  test.Pass(seconds(10));
  CHECK(layers.services.fitness().Describe().disk_slow());
  test.world().SetDiskStuck(hanging, false);
  test.Pass(seconds(1));
  CHECK(!reader.running());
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

TEST_CASE("Handover: a store gives back at once what the placement driver sends before it has heard of the new rank") {
  AilingCluster scene;
  // Each restart shifts the store's reports to the placement driver against those of the others.
  for (int round = 0; round < 8; ++round) {
    CAPTURE(round);
    const uint64_t store = scene.PdLeader() % 3 + 1;
    scene.cluster.Crash(StoreId(store));
    scene.cluster.Boot(StoreId(store));
    scene.Pass(seconds(60) + round * milliseconds(170));
    REQUIRE(scene.Leaders(store) > 0);
    scene.SetMaintenance(store, true);
    scene.Pass(seconds(3));
    CHECK(scene.Leaders(store) == 0);
    scene.SetMaintenance(store, false);
  }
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

/// The operator's own change of the members of the region that holds "1k".
Status ChangeByHand(AilingCluster& test, std::vector<Member> add, std::vector<StoreId> remove) {
  const RegionId region = test.Survey().RegionOf(RowKey(KeyMode::kRaw, Keyspace(), "1k"));
  Status status;
  REQUIRE(test.cluster.Run([&](KvClient& kv, AdminClient& admin) {
    status = AdminClient(test.Operator(), admin.rpc(), kv, region)
                 .ChangeMembers(add, remove, Deadline::After(test.cluster.Now(), seconds(3)));
  }));
  return status;
}

void PlaceByHand(StoreConfig& config) {
  config.placement.plans = false;
}

TEST_CASE("Drain: an empty replica that was removed while its store was down ends, though nobody talks to that store") {
  // Store 4 starts late, because the first regions go to the stores that register first.
  AilingCluster test({.stores = 4, .configure = PlaceByHand}, StoreId(4));
  test.cluster.Boot(StoreId(4));
  test.Pass(seconds(20));
  const auto replicas = [&] { return test.cluster.Overview().stores.at(3).replicas; };
  REQUIRE(replicas() == 0);
  const sim::RuleId no_snapshots = test.world().Filter({}, {NodeId(4)}, [](Channel channel, Bytes& message) {
    return channel != Channel::kSnapshot || !DecodeSnapshotMessage(message).ok();
  });
  CHECK_FALSE(ChangeByHand(test, {test.cluster.AsMember(StoreId(4))}, {}).ok());
  REQUIRE(replicas() == 1);
  test.cluster.Crash(StoreId(4));
  test.world().Heal(no_snapshots);
  REQUIRE(ChangeByHand(test, {}, {StoreId(4)}).ok());
  test.Pass(seconds(20));
  test.cluster.Boot(StoreId(4));
  test.Pass(seconds(30));
  CHECK(replicas() == 0);
}

TEST_CASE("Registration: a store that got a replica by hand waits until the placement driver has heard of it") {
  AilingCluster test({.stores = 4, .configure = PlaceByHand}, StoreId(4));
  const auto drop = [&](auto method) {
    return test.world().Filter({}, {}, faults::DropMethod(static_cast<uint16_t>(method)));
  };
  // Reports within one process cannot be dropped.
  const RegionId region = test.Survey().RegionOf(RowKey(KeyMode::kRaw, Keyspace(), "1k"));
  const StoreId other(test.PdLeader() % 3 + 1);
  REQUIRE(test.cluster.Run([&](KvClient& kv, AdminClient& admin) {
    AdminClient of_region(test.Operator(), admin.rpc(), kv, region);
    REQUIRE(of_region.TransferLeader(other, Deadline::After(test.cluster.Now(), seconds(5))).ok());
  }));
  const sim::RuleId no_reports = drop(PdMethod::kRegionHeartbeat);
  const sim::RuleId no_registration = drop(ClusterMethod::kRegisterStore);
  test.cluster.Boot(StoreId(4));
  ChangeByHand(test, {test.cluster.AsMember(StoreId(4))}, {}).IgnoreError();  // Only the replica matters.
  test.Pass(seconds(10));                                                     // Until its request names the replica.
  test.world().Heal(no_registration);
  test.Pass(seconds(15));
  REQUIRE(test.cluster.Overview().stores.size() == 3);
  test.world().Heal(no_reports);
  test.Pass(seconds(30));
  CHECK(test.cluster.Overview().stores.size() == 4);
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
