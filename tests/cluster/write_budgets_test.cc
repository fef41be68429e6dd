#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>

#include "client/upgrade_client.h"
#include "raft/core/codec.h"
#include "raft/region/store/envelope.h"
#include "server/node/store_data.h"
#include "server/node_layers.h"
#include "storage/store_directory.h"
#include "tests/cluster/redis_leader_scene.h"

// What writes and scans cost, in counts.

namespace orrery {
namespace {

/// Three stores with a journal and the usual tick.
class BudgetScene {
 public:
  explicit BudgetScene(const EngineOptions& engine = {})
      : cluster({.placement = true, .tune = [engine](StoreOptions& options) {
                   options.region.tick = RegionOptions().tick;
                   options.engine = engine;
                 }}) {}

  void Tell(const std::function<void()>& story) {
    cluster.world().Filter({}, {}, [this](Channel channel, Bytes& frame) {
      const Result<Envelope> envelope = channel == Channel::kRaft ? DecodeEnvelope(frame) : Envelope();
      for (const EnvelopeItem& item : envelope->items) {
        if (item.kind != EnvelopeItemKind::kRaft || item.region == kPdRegion) continue;
        const raft::MessageBody body = raft::DecodeMessage(item.message)->body;
        appends +=
            std::holds_alternative<raft::AppendRequest>(body) || std::holds_alternative<raft::AppendResponse>(body);
      }
      return true;
    });
    TellWith(cluster, [&](const TransactionScene& scene) {
      clients = &scene;
      Sleep(seconds(20));
      AdminClient admin(scene.runtime, scene.rpc, scene.kv);
      REQUIRE(UpgradeClient(scene.runtime, admin, &scene.pd).Finalize(In()).ok());
      story();
    });
  }

  Deadline In() const { return clients->In(seconds(30)); }
  void Sleep(Duration span) const { clients->runtime.scheduler.SleepFor(span); }
  void Together(size_t count, const std::function<void(size_t)>& client) const {
    TaskGroup group(clients->runtime.domain, "clients", count);
    for (size_t i = 0; i < count; ++i) group.Spawn({"client", i}, [&client, i] { client(i); });
    group.JoinAll();
  }

  /// An EngineFigure, "allocations" or "allocated_bytes", over all stores.
  uint64_t Sum(std::string_view name) {
    uint64_t sum = 0;
    sim::World& world = cluster.world();
    world.Schedule(world.Now(), "count", [&] {
      for (const NodeId node : {NodeId(1), NodeId(2), NodeId(3)}) {
        world.RunInNode(node, [&](Runtime&) {
          if (name == "allocations") sum += sim::HeapAccount::Allocations();
          if (name == "allocated_bytes") sum += sim::HeapAccount::AllocatedBytes();
          for (const EngineFigure& figure : LayersOf(*world.NodeOf(node))->data.directory().engine().Figures()) {
            sum += figure.name == name ? figure.value : 0;
          }
        });
      }
    });
    Sleep(microseconds(1));
    return sum;
  }

  /// Divides the raw keys "00" to "99", from the lowest on.
  void SplitInto(uint64_t regions) const {
    AdminClient admin(clients->runtime, clients->rpc, clients->kv);
    for (uint64_t i = 1; i < regions; ++i) {
      REQUIRE(admin.Split(RowKey(KeyMode::kRaw, {}, fmt::format("{:02}", i)), RegionId(100'000 + i), In()).ok());
    }
  }

  Cluster cluster;
  const TransactionScene* clients = nullptr;
  uint64_t appends = 0;  ///< With their answers.
};

TEST_CASE("Write budgets: a lone put takes four messages, and followers learn of the last commit all the same") {
  constexpr uint64_t kPuts = 100;
  BudgetScene scene;
  scene.Tell([&] {
    REQUIRE(scene.clients->kv.Put("k", "v", scene.In()).ok());
    scene.Sleep(seconds(1));
    const uint64_t before = scene.appends;
    for (uint64_t i = 0; i < kPuts; ++i) REQUIRE(scene.clients->kv.Put("k", std::to_string(i), scene.In()).ok());
    scene.Sleep(seconds(1));
    // A heartbeat's answer may find an append still on its way, which is then asked about.
    CHECK(scene.appends - before <= 4 * kPuts + 8);
    AdminClient admin(scene.clients->runtime, scene.clients->rpc, scene.clients->kv);
    for (const uint64_t store : {2, 3}) {
      CHECK(admin.Checksum(StoreId(store), scene.In())->applied == admin.Checksum(StoreId(1), scene.In())->applied);
    }
  });
}

TEST_CASE("Write budgets: the puts of many clients share entries") {
  constexpr uint64_t kClients = 64;
  constexpr uint64_t kRounds = 10;
  BudgetScene scene;
  scene.Tell([&] {
    REQUIRE(scene.clients->kv.Put("k", "v", scene.In()).ok());
    const uint64_t before = scene.cluster.watch().Entries(kFirstRegion);
    scene.Together(kClients, [&](size_t client) {
      scene.Sleep(microseconds(17) * client);
      for (uint64_t i = 0; i < kRounds; ++i)
        REQUIRE(scene.clients->kv.Put(std::to_string(client), "v", scene.In()).ok());
    });
    CHECK(scene.cluster.watch().Entries(kFirstRegion) - before <= 2 * kRounds + 2);
  });
}

TEST_CASE("Write budgets: rows and allocations of a put over 100 regions") {
  constexpr uint64_t kRegions = 100;
  constexpr uint64_t kClients = 256;
  constexpr uint64_t kRounds = 20;
  BudgetScene scene;
  scene.Tell([&] {
    KvClient& kv = scene.clients->kv;
    scene.SplitInto(kRegions);
    const auto write = [&](uint64_t rounds) {
      scene.Together(kClients, [&](size_t client) {
        Random random(client);
        for (uint64_t i = 0; i < rounds; ++i) {
          REQUIRE(kv.Put(fmt::format("{:02}/{}", random.Below(kRegions), client), Bytes(100, 'v'), scene.In()).ok());
        }
      });
    };
    write(2);
    const uint64_t rows = scene.Sum("written_rows");
    const uint64_t allocations = scene.Sum("allocations");
    write(kRounds);
    scene.Sleep(milliseconds(400));
    CHECK(scene.Sum("written_rows") - rows <= kClients * kRounds * 33 / 10);
    CHECK((scene.Sum("allocations") - allocations) / (kClients * kRounds) <= 50);
    CHECK(scene.Sum("journal_spilled_rows") == 0);
  });
}

TEST_CASE("Write budgets: logs are cut before a checkpoint moves their entries into RocksDB") {
  constexpr uint64_t kRegions = 20;
  constexpr uint64_t kRounds = 200;  // So many entries stay in a log that does not age.
  EngineOptions engine;
  SUBCASE("space is reclaimed") {
    engine.reclaim_after = seconds(12);
    engine.wal_bytes_max = 64 << 20;  // Its segments end within a period, and it never fills.
  }
  SUBCASE("the journal fills") {
    engine.write_buffer_bytes = 1 << 20;
    engine.wal_bytes_max = 8 << 20;
  }
  BudgetScene scene(engine);
  uint64_t spilled = 0;
  uint64_t checkpoints = 0;
  scene.Tell([&] {
    scene.SplitInto(kRegions);
    scene.Sleep(seconds(25));
    spilled = scene.Sum("journal_spilled_rows");
    checkpoints = scene.cluster.ProbeCount("storage.journal.checkpoint");
    scene.Together(kRegions, [&](size_t region) {
      scene.Sleep(milliseconds(5) * region);
      for (uint64_t i = 0; i < kRounds; ++i, scene.Sleep(milliseconds(100))) {
        REQUIRE(scene.clients->kv.Put(fmt::format("{:02}/{}", region, i), Bytes(100, 'v'), scene.In()).ok());
      }
    });
    scene.Sleep(seconds(13));
    checkpoints = scene.cluster.ProbeCount("storage.journal.checkpoint") - checkpoints;
    spilled = scene.Sum("journal_spilled_rows") - spilled;
  });
  // Of three stores.
  CHECK(checkpoints >= 3 * 2);
  CHECK(spilled <= 3 * kRegions * kRounds / 10);
}

TEST_CASE("Write budgets: a leader reads no old entry on its loop for a follower that returns") {
  Cluster cluster({.tune = [](StoreOptions& options) {
    options.log.cache_bytes_max = 0;
    options.region.raft.append_bytes_max = 1000;
  }});
  REQUIRE(cluster.Initialise().ok());
  const StoreId absent(cluster.AwaitLeader().value() % 3 + 1);
  REQUIRE(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}));
  cluster.Crash(absent);
  cluster.PutMany(0, 150);
  const uint64_t reads_on_loop = cluster.ProbeCount("storage.log.cache_miss");
  cluster.Boot(absent);
  REQUIRE(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}));
  CHECK(cluster.watch().snapshots() == 0);
  CHECK(cluster.ProbeCount("region.log.fetched") > 0);
  CHECK(cluster.ProbeCount("storage.log.cache_miss") == reads_on_loop);
}

TEST_CASE("Write budgets: no store reads an entry on its loop in order to apply it") {
  Cluster cluster({.tune = [](StoreOptions& options) {
    options.log.cache_bytes_max = 0;
    options.region.raft.cache_bytes_max = 0;
  }});
  REQUIRE(cluster.Initialise().ok());
  const uint64_t reads_on_loop = cluster.ProbeCount("storage.log.cache_miss");
  cluster.PutMany(0, 50);
  REQUIRE(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}));
  CHECK(cluster.ProbeCount("region.log.fetched") >= 50);
  CHECK(cluster.ProbeCount("storage.log.cache_miss") == reads_on_loop);
}

TEST_CASE("Write budgets: a store's journal holds a large value once") {
  constexpr uint64_t kPuts = 20;
  constexpr uint64_t kValueBytes = 1 << 20;
  BudgetScene scene;
  scene.Tell([&] {
    const uint64_t before = scene.Sum("journal_written_bytes");
    for (uint64_t i = 0; i < kPuts; ++i) {
      REQUIRE(scene.clients->kv.Put(std::to_string(i), Bytes(kValueBytes, 'v'), scene.In()).ok());
    }
    scene.Sleep(seconds(1));
    CHECK(scene.Sum("journal_written_bytes") - before <= 3 * kPuts * kValueBytes * 12 / 10);
  });
}

TEST_CASE("Write budgets: the buffers that a large value passes") {
  constexpr uint64_t kPuts = 8;
  constexpr uint64_t kValueBytes = 1 << 20;
  BudgetScene scene;
  scene.Tell([&] {
    const uint64_t before = scene.Sum("allocated_bytes");
    for (uint64_t i = 0; i < kPuts; ++i) {
      REQUIRE(scene.clients->kv.Put(std::to_string(i), Bytes(kValueBytes, 'v'), scene.In()).ok());
    }
    scene.Sleep(seconds(1));
    // Over three stores. Each has the entry, its batch, the rows' batch and the memtable; the rest are the leader's.
    CHECK((scene.Sum("allocated_bytes") - before) / (kPuts * kValueBytes) <= 19);
  });
}

TEST_CASE("Write budgets: a batch of many rows enters the engine in portions, and is never seen in part") {
  constexpr size_t kRows = 20'000;
  BudgetScene scene;
  scene.Tell([&] {
    KvClient& kv = scene.clients->kv;
    std::vector<KeyValue> rows;
    for (size_t i = 0; i < kRows; ++i) rows.push_back({.key = fmt::format("{:05}", i), .value = "v"});
    bool is_written = false;
    scene.Together(8, [&](size_t client) {
      if (client == 0) is_written = kv.PutTogether(rows, scene.In()).ok();
      while (client > 0 && !is_written) {
        if (kv.Get(rows.front().key, scene.In()).value()) REQUIRE(kv.Get(rows.back().key, scene.In()).value());
      }
    });
    scene.Sleep(seconds(1));
    CHECK(scene.cluster.world().SightingOf("region.apply.portion").count >= 3 * kRows / 500);
  });
}

TEST_CASE("Scan budgets: the long values of fresh rows take no lookups, in either direction") {
  constexpr uint32_t kRows = 200;
  BudgetScene scene;
  scene.Tell([&] {
    TransactionClient& transactions = scene.clients->transactions;
    const auto value_of = [](uint32_t row) { return std::to_string(row) + Bytes(1000, 'v'); };
    auto writer = transactions.Begin({}, scene.In()).value();
    for (uint32_t i = 0; i < kRows; ++i) REQUIRE(writer->Put(fmt::format("{:03}", i), value_of(i), scene.In()).ok());
    REQUIRE(writer->Commit(scene.In()).ok());
    scene.Sleep(seconds(1));
    for (const bool reverse : {false, true}) {
      const uint64_t before = scene.Sum("lookups");
      const auto reader = transactions.Begin({}, scene.In()).value();
      const auto rows =
          reader->Scan({.begin = "0", .end = "9", .limit = kRows, .reverse = reverse}, scene.In()).value();
      REQUIRE(rows.size() == kRows);
      for (uint32_t i = 0; i < kRows; ++i) CHECK(rows[i].value == value_of(reverse ? kRows - 1 - i : i));
      CHECK(scene.Sum("lookups") - before <= 2);  // The simulator's own, of the applied index.
    }
  });
}

}  // namespace
}  // namespace orrery
