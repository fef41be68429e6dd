#include "client/settings_client.h"
#include "client/state_hashes.h"
#include "runtime/fiber/scheduler.h"
#include "server/node/store_data.h"
#include "server/node_layers.h"
#include "storage/damage_record.h"
#include "storage/store_directory.h"
#include "tests/cluster/ailing_cluster.h"

// Stores that find damage, and what becomes of their data. Times are simulated.

namespace orrery {
namespace {

constexpr int kKeys = 180;

/// Its data is in tables, and stores that end are started again, as by a supervisor.
class RottingCluster : public AilingCluster {
 public:
  explicit RottingCluster(Cluster::Options options = {}) : AilingCluster(WithScrub(std::move(options))) {
    for (int key = 0; key < kKeys; ++key) REQUIRE(cluster.Put(KeyOf(key), ValueOf(key)).ok());
    Pass(seconds(20));
  }

  sim::SimDisk& Disk(uint64_t store) { return world().DiskOf(NodeId(store)); }
  /// Flips a bit of the value of `key` in every table that has it.
  void Rot(uint64_t store, int key) {
    cluster.simulated().MarkRotten(StoreId(store));
    const std::vector<std::string> names = Disk(store).List(kEngineFolder).value();
    for (const std::string& name : names) {
      const std::string path = "engine/" + name;
      const size_t offset = Disk(store).Peek(path).value_or("").find(ValueOf(key));
      const bool holds_log = Disk(store).Peek(path).value_or("").find("raft") != ByteView::npos;
      if (name.ends_with(".sst") && offset != ByteView::npos && !holds_log)
        Disk(store).FlipBitAt({path, offset + 100, 0});
    }
    REQUIRE(Disk(store).HasRot(kEngineFolder));
  }
  void Supervise(Duration span, std::set<uint64_t> dead = {}) {
    for (const Duration end = world().Now() + span; world().Now() < end; Pass(milliseconds(500))) {
      for (const StoreId store : cluster.simulated().stores()) {
        if (!dead.contains(store.value()) && !world().IsUp(NodeIdOf(store))) cluster.Boot(store);
      }
    }
  }
  void Compact(uint64_t store) {
    Ask([store](PdClient&, AdminClient& admin, Deadline deadline) {
      clusterpb::CompactRequest request;
      request.set_start(true);
      CHECK(admin.rpc()
                .Call(Endpoint{NodeId(store)}, ClusterMethod::kCompact, request.SerializeAsString(), deadline)
                .ok());
    });
  }
  uint64_t Rebuilds() { return cluster.ProbeCount("faults.store.rebuilds_itself"); }
  size_t Quarantines(uint64_t store) { return ListQuarantines(Disk(store)).value().size(); }
  void CheckHealed() {
    CHECK(Problems().empty());
    for (int key = 0; key < kKeys; ++key) CHECK(cluster.Get(KeyOf(key)) == ValueOf(key));
    for (const StoreId store : cluster.simulated().stores()) {
      CHECK_FALSE(Disk(store.value()).HasRot(kEngineFolder));
      CHECK(Quarantines(store.value()) == 0);
    }
  }

  static Bytes KeyOf(int key) { return std::to_string(key % 9) + "/" + std::to_string(key); }
  static Bytes ValueOf(int key) { return "value of " + KeyOf(key) + ":" + Bytes(1000, 'v'); }

 private:
  static Cluster::Options WithScrub(Cluster::Options options) {
    options.tune = [tune = options.tune](StoreOptions& store) {
      store.rebuild_damaged = true;
      store.scrub_interval = seconds(5);
      store.engine.block_bytes = 512;
      tune(store);
    };
    return options;
  }
};

TEST_CASE("Damage: the scrub finds rot that nobody reads, and the store is rebuilt while the others serve") {
  RottingCluster test;
  test.Rot(test.PdLeader(), 7);
  for (int look = 0; look < 60; ++look) {
    test.Supervise(seconds(1));
    CHECK(test.WriteEverywhere() < seconds(5));
  }
  CHECK(test.cluster.ProbeCount("server.scrub.found_damage") == 1);
  CHECK(test.Rebuilds() == 1);
  test.CheckHealed();
}

TEST_CASE("Damage: stores that are damaged at once are rebuilt in turn") {
  for (const uint64_t damaged : {2, 3}) {
    CAPTURE(damaged);
    RottingCluster test({.seed = damaged});
    for (uint64_t store = 1; store <= damaged; ++store) test.Rot(store, static_cast<int>(store));
    test.Supervise(seconds(240));
    CHECK(test.Rebuilds() == damaged);
    test.CheckHealed();
  }
}

TEST_CASE("Damage: a store that is needed keeps its data, remembers across a restart, and leads nothing") {
  RottingCluster test;
  test.cluster.Crash(StoreId(3));
  test.Rot(1, 7);
  test.Supervise(seconds(30), {3});
  test.cluster.Crash(StoreId(1));
  test.Supervise(seconds(30), {3});
  CHECK(test.Rebuilds() == 0);
  CHECK(test.Leaders(1) == 0);
  CHECK(test.Problems().contains("damaged_store"));
  const uint64_t boots = test.world().BootCount(NodeId(1));
  for (int key = 0; key < kKeys; ++key)
    CHECK(test.cluster.Put(RottingCluster::KeyOf(key), RottingCluster::ValueOf(key)).ok());
  test.Compact(1);
  test.Supervise(seconds(10), {3});
  test.WriteEverywhere();
  CHECK(test.cluster.ProbeCount("storage.compaction.met_damage") > 0);
  CHECK(test.world().BootCount(NodeId(1)) == boots);
  test.Supervise(seconds(60));
  CHECK(test.Rebuilds() == 1);
  test.CheckHealed();
}

TEST_CASE("Damage: a leader that cannot read its state lets another replica send the snapshot") {
  RottingCluster test({.tune = [](StoreOptions& options) { options.scrub_interval = Duration::zero(); }});
  test.Compact(1);
  for (const uint64_t store : {2, 3}) test.SetMaintenance(store, true);
  test.Pass(seconds(10));
  test.cluster.Crash(StoreId(3));
  test.Rot(1, 7);
  test.cluster.simulated().LoseDisk(StoreId(3));
  test.Supervise(seconds(240));
  CHECK(test.cluster.ProbeCount("region.snapshot.source_damaged") > 0);
  CHECK(test.world().BootCount(NodeId(1)) == 1);
  test.SetMaintenance(2, false);
  test.Supervise(seconds(60));
  CHECK(test.world().BootCount(NodeId(1)) == 2);
  test.CheckHealed();
}

TEST_CASE("Damage: a store whose log or manifest is cut short finds out, and is rebuilt") {
  for (size_t file = 0, files = 1; file < files; ++file) {
    for (const uint64_t percent : {0, 50, 90}) {
      RottingCluster test({.tune = [](StoreOptions& options) { options.scrub_interval = hours(1); }});
      test.cluster.simulated().LoseDisk(StoreId(1));  // Its tables are now ingested ones.
      test.Supervise(seconds(30));
      for (int key = 0; key < 9; ++key)
        REQUIRE(test.cluster.Put(RottingCluster::KeyOf(key), RottingCluster::ValueOf(key)).ok());
      test.Pass(seconds(1));
      std::vector<std::string> names = test.Disk(1).List(kEngineFolder).value();
      std::erase_if(names, [](const auto& name) { return !name.ends_with(".jnl") && !name.starts_with("MANIFEST"); });
      files = names.size();
      CAPTURE(names.at(file));
      CAPTURE(percent);
      test.cluster.simulated().MarkRotten(StoreId(1));
      {
        const auto opened = test.Disk(1).Open("engine/" + names.at(file), OpenMode::kCreate).value();
        REQUIRE(opened->Truncate(opened->SizeBytes().value() * percent / 100).ok());
      }
      test.world().Crash(NodeId(1), sim::CrashKind::kProcessKill);
      test.Supervise(seconds(60));
      CHECK(test.Rebuilds() == 1);
      test.CheckHealed();
    }
  }
}

TEST_CASE("Damage: the only copy of a region is kept, and so is all data if rebuilding is turned off") {
  for (const bool rebuilds : {true, false}) {
    CAPTURE(rebuilds);
    RottingCluster test(
        {.replicas = rebuilds ? 1U : 3U, .tune = [=](StoreOptions& options) { options.rebuild_damaged = rebuilds; }});
    const ClusterFindings findings = test.Survey();
    const RegionId region = findings.RegionOf(RowKey(KeyMode::kRaw, Keyspace(), RottingCluster::KeyOf(7)));
    const uint64_t store = test.cluster.simulated().oracle().LeaderOf(region).value();
    test.Rot(store, 7);
    test.Supervise(seconds(30));
    test.cluster.Crash(StoreId(store));
    test.Supervise(seconds(60));
    CHECK(test.Rebuilds() == 0);
    CHECK(test.Disk(store).HasRot(kEngineFolder));
    CHECK(test.Problems().contains("damaged_store"));
    CHECK(test.cluster.Get(RottingCluster::KeyOf(178)) == RottingCluster::ValueOf(178));
  }
}

TEST_CASE("Damage: the quarantine stays until every region has all its replicas") {
  RottingCluster test;
  const sim::RuleId no_snapshots = test.world().Filter({}, {NodeId(1)}, [](Channel channel, Bytes& message) {
    return channel != Channel::kSnapshot || message.find("value of 7/") == Bytes::npos;
  });
  test.Rot(1, 7);
  test.Supervise(seconds(90));
  CHECK(test.Quarantines(1) == 1);
  CHECK(test.Problems().contains("rebuilding"));
  test.world().Heal(no_snapshots);
  test.Supervise(seconds(60));
  test.CheckHealed();
}

TEST_CASE("Damage: a power loss at any step of the quarantine loses neither the old data nor the store") {
  for (uint64_t step = 1; step <= 30; ++step) {
    CAPTURE(step);
    RottingCluster test({.seed = step});
    test.Rot(1, 7);
    while (test.world().IsUp(NodeId(1))) test.Pass(milliseconds(100));
    test.cluster.Boot(StoreId(1));
    test.Disk(1).FreezeAtMutation(step);
    test.cluster.ExpectExit(StoreId(1), StatusCode::kIoError);
    test.Pass(seconds(3));
    test.cluster.Crash(StoreId(1));
    test.cluster.Boot(StoreId(1));
    while (test.Rebuilds() == 0) test.Supervise(milliseconds(100));
    REQUIRE(test.Quarantines(1) == 1);
    CHECK(test.Disk(1).HasRot(ListQuarantines(test.Disk(1))->front() + "/engine"));
    test.Supervise(seconds(40));
    CHECK(test.Problems().empty());
  }
}

TEST_CASE("Damage: a quarantine makes room for the rebuild, however full the disk is") {
  // With 1 %, the store stays beyond full_percent even without its quarantine.
  for (const char* full_percent : {"60", "1"}) {
    CAPTURE(std::string(full_percent));
    constexpr uint64_t kReserveBytes = uint64_t{8} << 20;
    RottingCluster test({.tune = [](StoreOptions& options) { options.reserve_bytes = kReserveBytes; }});
    test.Ask([&](PdClient& pd, AdminClient&, Deadline deadline) {
      REQUIRE(ChangeSettings(pd, {{"full_percent", full_percent}}, deadline).ok());
    });
    test.Rot(1, 7);
    while (test.Rebuilds() == 0) test.Supervise(milliseconds(100));
    test.Disk(1).SetSize(kReserveBytes + 3 * test.Disk(1).used_bytes() / 2);
    test.Supervise(seconds(90));
    CHECK(test.cluster.ProbeCount("server.damage.refilling") == 1);
    test.CheckHealed();
    CHECK_FALSE(test.Disk(1).Peek("REFILLING"));
  }
}

TEST_CASE("Damage: stores keep their data while another one is in maintenance, and are then rebuilt in turn") {
  for (const std::vector<uint64_t>& damaged : {std::vector<uint64_t>{3}, {1, 3}}) {
    RottingCluster test;
    test.SetMaintenance(2, true);
    REQUIRE(test.MayStop(2));
    for (const uint64_t store : damaged) test.Rot(store, static_cast<int>(store));
    test.Supervise(seconds(30));
    CHECK(test.Problems() == Kinds{"damaged_store", "maintenance"});
    CHECK(test.MayStop(2));
    test.cluster.Crash(StoreId(2));
    test.Supervise(seconds(10), {2});
    test.WriteEverywhere();
    test.Supervise(seconds(20));
    for (const uint64_t store : damaged) CHECK(test.world().BootCount(NodeId(store)) == 1);
    test.SetMaintenance(2, false);
    test.Supervise(seconds(120));
    CHECK(test.Rebuilds() == damaged.size());
    test.CheckHealed();
  }
}

TEST_CASE("Damage: whenever a maintenance begins, a store that may stop is not left alone with one other") {
  for (int64_t delay_ms = 0; delay_ms <= 3600; delay_ms += 1200) {
    CAPTURE(delay_ms);
    RottingCluster test;
    test.Rot(3, 7);
    while (!test.Disk(3).Peek(kDamageFile)) test.Pass(milliseconds(50));
    CHECK_FALSE(test.MayStop(2));
    test.Pass(milliseconds(delay_ms));
    test.SetMaintenance(2, true);
    for (int look = 0; look < 120 && !test.MayStop(2); ++look) test.Supervise(milliseconds(500));
    REQUIRE(test.MayStop(2));
    const uint64_t boots = test.world().BootCount(NodeId(3));
    test.Supervise(seconds(10));
    CHECK(test.world().BootCount(NodeId(3)) == boots);
  }
}

TEST_CASE("Damage: a store that cannot open its data does not wait for a maintenance that waits for it") {
  RottingCluster test;
  test.SetMaintenance(2, true);
  test.cluster.simulated().MarkRotten(StoreId(3));
  REQUIRE(test.Disk(3).WriteFileDurably("engine/CURRENT", "damaged").ok());
  test.cluster.Crash(StoreId(3));
  test.Supervise(seconds(60));
  CHECK(test.cluster.ProbeCount("server.damage.cannot_start") == 1);
  CHECK(test.Rebuilds() == 1);
  CHECK(test.MayStop(2));
}

/// Changes a row behind Raft's back.
void ForgeRow(RottingCluster& test, uint64_t store, const Bytes& value) {
  test.cluster.ExpectViolation();
  test.cluster.simulated().MarkRotten(StoreId(store));
  test.world().RunInNode(NodeId(store), [&](Runtime&) {
    WriteBatch batch;
    batch.Put(ColumnFamily::kData, RowKey(KeyMode::kRaw, Keyspace(), "7/forged"), value);
    const std::optional<NodeLayers> layers = LayersOf(*test.world().NodeOf(NodeId(store)));
    if (layers) CHECK(layers->data.directory().engine().Apply(batch).ok());
  });
}

TEST_CASE("Damage: a replica that differs from the majority is rebuilt, even if it leads") {
  for (const uint64_t store : {1, 2, 3}) {
    CAPTURE(store);
    RottingCluster test;
    ForgeRow(test, store, Bytes(1, '\0'));
    test.Supervise(seconds(60));
    CHECK(test.Rebuilds() == 1);
    CHECK(test.world().BootCount(NodeId(store)) == 2);
    CHECK(test.cluster.Get("7/forged") == "<none>");
    REQUIRE(test.Quarantines(store) == 1);  // Until the operator has looked at it.
    const std::string folder = ListQuarantines(test.Disk(store))->front();
    REQUIRE(test.Disk(store).Remove(folder + "/" + kDamageFile).ok());
    REQUIRE(test.Disk(store).SyncDirectory(folder).ok());
    test.cluster.Crash(StoreId(store));
    test.Supervise(seconds(30));
    test.CheckHealed();
  }
}

TEST_CASE("Damage: without a majority for any hash nothing is discarded, and health says so") {
  RottingCluster test;
  ForgeRow(test, 1, Bytes("a\0", 2));
  ForgeRow(test, 2, Bytes("b\0", 2));
  test.Supervise(seconds(30));
  CHECK(test.Rebuilds() == 0);
  CHECK(test.Problems() == Kinds{"replicas_differ"});
}

TEST_CASE("Damage: the scrub writes a damaged identity file anew, and keeps to its rate") {
  RottingCluster test({.tune = [](StoreOptions& options) { options.scrub_bytes_per_second = 256'000; }});
  test.Disk(2).FlipBitAt({kStoreIdentFile, 5, 0});
  const uint64_t files = test.cluster.ProbeCount("storage.scrub.file_read");
  test.Pass(seconds(60));
  CHECK(test.cluster.ProbeCount("storage.scrub.file_read") - files <= 3 * 60);  // Each counts as 256 KiB.
  CHECK(ReadStoreIdent(test.Disk(2)).ok());
  CHECK(test.Problems().empty());
}

TEST_CASE("Damage: every pass of the scrub begins anew, and reads the files again") {
  RottingCluster test;
  for (int round = 0; round < 3; ++round) {
    const uint64_t before = test.cluster.ProbeCount("storage.scrub.file_read");
    test.Pass(seconds(60));
    CHECK(test.cluster.ProbeCount("storage.scrub.file_read") > before);
  }
}

TEST_CASE("Damage: a store that never runs for a whole pass of the scrub still finishes both kinds, and reports them") {
  RottingCluster test(
      {.status_pages = true, .tune = [](StoreOptions& options) { options.scrub_bytes_per_second = 64 << 10; }});
  const auto pass_seconds = [&test](uint64_t store, const std::string& kind) {
    const std::string name = "\norrery_scrub_pass_seconds{kind=\"" + kind + "\"} ";
    const std::string page = test.cluster.Page(StoreId(store), "/metrics");
    REQUIRE(page.find(name) != std::string::npos);
    return std::stod(page.substr(page.find(name) + name.size()));
  };
  // Each file or region takes 4 s, and a pass begins 5 s after a start. So one run has time for one step.
  const uint64_t resumed = test.cluster.ProbeCount("server.scrub.resumed");
  for (int run = 0; run < 16; ++run) {
    for (const StoreId store : test.cluster.simulated().stores()) test.cluster.Crash(store);
    test.Supervise(seconds(12));
  }
  CHECK(test.cluster.ProbeCount("server.scrub.resumed") > resumed + 16);
  CHECK(pass_seconds(1, "files") >= 8);
  CHECK(std::max({pass_seconds(1, "replicas"), pass_seconds(2, "replicas"), pass_seconds(3, "replicas")}) >= 4);
}

TEST_CASE("Damage: a small file is written anew with its latest content, and health says if that fails") {
  RottingCluster test;
  for (const uint32_t per_second : {5, 6}) {
    test.Ask([&](PdClient&, AdminClient& admin, Deadline deadline) {
      const KeyLimit limit{.row_key = RowKey(KeyMode::kRaw, Keyspace(), "hot"), .per_second = per_second};
      REQUIRE(admin.rpc().Call({NodeId(2)}, TrafficMethod::kLimit, EncodeKeyLimit(limit), deadline).ok());
    });
  }
  const Bytes limits(test.Disk(2).Peek("LIMITS").value());
  REQUIRE(test.Disk(2).Remove("LIMITS").ok());
  REQUIRE(test.Disk(2).MakeDirectory("LIMITS.repaired.tmp").ok());
  test.Pass(seconds(6));
  CHECK(test.Problems() == Kinds{"damaged_file"});
  REQUIRE(test.Disk(2).Remove("LIMITS.repaired.tmp").ok());
  test.Pass(seconds(6));
  CHECK(test.Disk(2).Peek("LIMITS") == limits);
  CHECK(test.Problems().empty());
}

TEST_CASE("Checksums: all replicas give theirs as of one entry, under writes and with one store far away") {
  AilingCluster test;
  test.world().SlowLink({NodeId(3)}, {NodeId(1), NodeId(2)}, 500);
  test.Pass(seconds(30));
  const RegionId region = test.Survey().RegionOf(RowKey(KeyMode::kRaw, Keyspace(), "1k"));
  bool is_done = false;
  const Cluster::Story write = [&](KvClient& kv, AdminClient&) {
    for (int i = 0; !is_done; ++i)
      CHECK(kv.Put("1k", std::to_string(i), Deadline::After(test.cluster.Now(), seconds(5))).ok());
  };
  const Cluster::Story compare = [&](KvClient&, AdminClient& admin) {
    const auto checksums = ChecksumReplicas(test.Operator(), admin.rpc(), region, test.cluster.simulated().stores(),
                                            Deadline::After(test.cluster.Now(), seconds(5)));
    is_done = true;
    REQUIRE(checksums.ok());
    for (const ChecksumResponse& each : *checksums) {
      CHECK(each.applied == checksums->front().applied);
      CHECK(each.checksum == checksums->front().checksum);
    }
  };
  CHECK(test.cluster.RunAll({write, compare}));
}

}  // namespace
}  // namespace orrery
