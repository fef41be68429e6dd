#include <doctest/doctest.h>
#include <fmt/format.h>

#include <map>
#include <set>

#include "api/proto/clusterpb.pb.h"
#include "api/protocol/resp/redis_visit.h"
#include "client/keyspace_client.h"
#include "faults/cluster/client_host.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/rpc_client.h"
#include "server/node/store_data.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "server/redis/cluster/door_name.h"
#include "server/redis/data/layout.h"
#include "server/store/txn/version_counts.h"
#include "sim/disk/sim_disk.h"
#include "storage/store_directory.h"
#include "tests/cluster/cluster_fixture.h"
#include "txn/mvcc/records.h"

namespace orrery {
namespace {

constexpr uint64_t kLiveKeys = 1500;

std::string ReadRowsOf(const std::string& task) {
  return fmt::format(R"(orrery_cleanup_read_rows_total{{task="{}"}})", task);
}

/// Makes some tunable sizes small, so that a few keys behave like many.
class SomeSizes final : public SizeOverride {
 public:
  explicit SomeSizes(std::map<std::string, size_t> sizes) : sizes_(std::move(sizes)) {}
  size_t SizeAt(const char* site) override {
    const auto found = sizes_.find(site);
    return found == sizes_.end() ? 0 : found->second;
  }

 private:
  std::map<std::string, size_t> sizes_;
};

/// Three stores, of which only the first serves Redis.
struct CleanupScene {
  explicit CleanupScene(uint64_t cache_bytes = 8 << 20, Duration retention = seconds(5))
      : cluster({.clients = 1,
                 .placement = true,
                 .status_pages = true,
                 .versions_kept = retention,
                 .configure = [cache_bytes](StoreConfig& config) {
                   if (config.store == StoreId(1)) config.doors[kRedisDoor] = "node1:6379";
                   config.redis_password.clear();
                   config.placement.plans = false;
                   config.options.reserve_bytes = 8 << 20;
                   config.options.region.log_entries_max = 20;
                   config.options.region.log_entries_min = 5;
                   config.options.engine.block_cache_bytes = cache_bytes;
                 }}) {
    REQUIRE(cluster.Initialise().ok());
    Wait(seconds(10));
  }

  void Wait(Duration span) { cluster.world().RunFor(span); }
  void Do(const std::function<Status(faults::ClientHost&, Deadline)>& action) {
    REQUIRE(cluster.RunOnClients(
        {[&](faults::ClientHost& host) { REQUIRE(action(host, host.DeadlineIn(seconds(50))).ToString() == "OK"); }}));
  }
  /// Runs the Lua statements for i from 1 to `count`.
  void Redis(uint64_t count, const std::string& statements) {
    const std::string script = fmt::format("local r = redis.call for i = 1, {} do {} end", count, statements);
    Do([&](faults::ClientHost& host, Deadline deadline) {
      return RedisVisit::Open(host.runtime(), "node1:6379", deadline)->Ask({"EVAL", script, "0"}, deadline).status();
    });
  }
  /// Runs the statements as Redis() does, with `due(ms)` for the name of a key that expires so long afterwards. Returns
  /// how late the latest announcement of `count` such keys was, to a client that has sent `listens`.
  Duration Lateness(const RedisCommands& listens, uint64_t count, const std::string& statements) {
    const std::string script = fmt::format(
        "local r = redis.call for i = 1, {} do "
        "local function due(ms) return 'k' .. i .. ':due:' .. ms end {} end",
        count, statements);
    Duration latest{};
    const auto listen = [&](faults::ClientHost& host) {
      const Deadline deadline = host.DeadlineIn(minutes(4));
      RedisVisit listener = RedisVisit::Open(host.runtime(), "node1:6379", deadline).value();
      for (const RedisWords& words : listens) REQUIRE(listener.Ask(words, deadline).ok());
      host.runtime().scheduler.SleepFor(seconds(1));
      const Instant began = host.runtime().clock.Now();
      REQUIRE(RedisVisit::Open(host.runtime(), "node1:6379", deadline)->Ask({"EVAL", script, "0"}, deadline).ok());
      for (std::set<Bytes> announced; announced.size() < count;) {
        const Result<RedisAnswer> message = listener.TakeAnswer(deadline);
        REQUIRE(message.ok());
        const RedisAnswer& named = message->parts.back();
        for (const RedisAnswer& key : named.parts.empty() ? std::vector{named} : named.parts) {
          if (key.text.find(":due:") == Bytes::npos) continue;
          const Instant due = began + milliseconds(std::stoll(key.text.substr(key.text.rfind(':') + 1)));
          if (host.runtime().clock.Now() < due) continue;  // The invalidation of its write.
          if (announced.insert(key.text).second) latest = std::max(latest, host.runtime().clock.Now() - due);
        }
      }
    };
    REQUIRE(cluster.RunOnClients({listen}, minutes(5)));
    return latest;
  }
  Duration LatenessOfEvents(uint64_t count, const std::string& statements) {
    return Lateness({{"CONFIG", "SET", "notify-keyspace-events", "Ex"}, {"SUBSCRIBE", "__keyevent@0__:expired"}}, count,
                    statements);
  }
  void PutRaw(uint64_t count, const std::string& suffix, uint64_t ttl_s) {
    std::vector<KeyValue> pairs(count);
    for (uint64_t i = 0; i < count; ++i) pairs[i] = {.key = fmt::format("k{}{}", i, suffix), .value = "v"};
    Do([&](faults::ClientHost& host, Deadline deadline) { return host.kv().BatchPut(pairs, deadline, ttl_s); });
  }
  /// Mixes the latest rows into the tables of the older ones, so that a search cannot skip those.
  void Compact() {
    clusterpb::CompactRequest request;
    request.set_start(true);
    for (uint64_t store = 1; store <= 3; ++store) {
      Do([&](faults::ClientHost& host, Deadline deadline) {
        const Endpoint endpoint{NodeId(store)};
        return host.rpc().Call(endpoint, ClusterMethod::kCompact, request.SerializeAsString(), deadline).status();
      });
    }
    Wait(seconds(5));
  }
  void LeadAt(uint64_t store, Duration then = seconds(15)) {
    for (const RegionOverview& each : cluster.Overview().regions) {
      if (each.region.id == kPdRegion || each.leader == StoreId(store)) continue;
      const RegionWish wish{.kind = RegionWish::Kind::kTransfer, .region = each.region.id, .to = StoreId(store)};
      Do([&](faults::ClientHost& host, Deadline deadline) {
        for (;; host.runtime().scheduler.SleepFor(milliseconds(100))) {
          Status wished = host.pd().ChangeRegion(wish, deadline);
          if (wished.code() != StatusCode::kAlreadyExists) return wished;  // Else the last transfer is not over.
        }
      });
    }
    Wait(then);
  }
  void SplitAt(const Bytes& row_key, Duration then = seconds(5)) {
    Do([&](faults::ClientHost& host, Deadline deadline) {
      return host.admin().Split(row_key, RegionId(host.pd().GetIds(1, deadline).value()), deadline);
    });
    Wait(then);
  }
  void RestartAll() {
    for (const uint64_t store : {1, 2, 3}) cluster.Crash(StoreId(store));
    for (const uint64_t store : {1, 2, 3}) cluster.Boot(StoreId(store));
    Wait(seconds(20));
  }
  double MetricOf(uint64_t store, const std::string& series) {
    const std::string page = cluster.Page(StoreId(store), "/metrics");
    const size_t at = page.find("\n" + series + " ");
    REQUIRE(at != std::string::npos);
    return std::stod(page.substr(at + series.size() + 2));
  }
  /// The largest value of any store.
  double Metric(const std::string& series) {
    return std::max({MetricOf(1, series), MetricOf(2, series), MetricOf(3, series)});
  }
  /// In the engine of store 2.
  uint64_t Rows(ColumnFamily family) {
    uint64_t rows = 0;
    cluster.world().RunInNode(NodeId(2), [&](Runtime&) {
      Engine& engine = LayersOf(*cluster.world().NodeOf(NodeId(2)))->data.directory().engine();
      // Without stored scripts.
      for (const KeySpan& span : {KeySpan{"r", "s"}, KeySpan{TxnRow(RedisDatabase(0)), "y"}}) {
        REQUIRE(engine.ScanNow({family, span.begin, span.end}, [&](ByteView, ByteView) { return ++rows > 0; }).ok());
      }
    });
    return rows;
  }
  bool NewestVersionIsDelete(const Bytes& key) {
    std::optional<txn::CommitKind> kind;
    cluster.world().RunInNode(NodeId(2), [&](Runtime&) {
      Engine& engine = LayersOf(*cluster.world().NodeOf(NodeId(2)))->data.directory().engine();
      const KeySpan span = SpanOfPrefix(TxnRow(RedisPlace(0, key)));
      const auto take_first = [&](ByteView, ByteView value) {
        kind = txn::DecodeCommit(value)->kind;
        return false;
      };
      REQUIRE(engine.ScanNow({ColumnFamily::kWrite, span.begin, span.end}, take_first).ok());
    });
    return kind == txn::CommitKind::kDelete;
  }

  Cluster cluster;
};

TEST_CASE("Cleanup: neither a new leader nor a restarted store reads live rows, nor does expiry among them") {
  CleanupScene scene;
  scene.PutRaw(kLiveKeys, "", 0);
  scene.Redis(kLiveKeys, "r('set', 'k' .. i, i)");
  scene.Wait(seconds(60));
  const uint64_t versions = scene.Rows(ColumnFamily::kWrite);
  scene.RestartAll();
  for (const uint64_t store : {1, 2, 3}) scene.LeadAt(store);
  CHECK(scene.Metric("orrery_rocksdb_read_steps") < kLiveKeys);
  for (const std::string task : {"raw", "redis", "versions"}) CHECK(scene.Metric(ReadRowsOf(task)) <= 40);
  scene.PutRaw(10, "x", 2);
  scene.Redis(10, "r('set', 'k' .. i .. 'x', i, 'ex', 2)");
  scene.Wait(seconds(110));
  CHECK(scene.Rows(ColumnFamily::kData) == kLiveKeys);
  CHECK(scene.Rows(ColumnFamily::kWrite) == versions);
  CHECK(scene.Metric("orrery_redis_sweep_removed_rows_total") == 10);
  for (const std::string task : {"raw", "redis", "versions"}) {
    // So small a region is searched for old versions whenever some fall due: after the writes, and after the removals.
    CHECK(scene.Metric(ReadRowsOf(task)) <= (task == "versions" ? 2 * (kLiveKeys + 100) : 40));
    CHECK(scene.Metric(fmt::format(R"(orrery_cleanup_backlog_seconds{{task="{}"}})", task)) == 0);
  }
}

TEST_CASE("Cleanup: deleting a keyspace makes no store read the live rows that share its regions") {
  CleanupScene scene;
  REQUIRE(scene.cluster.Finalize().ok());
  scene.PutRaw(kLiveKeys, "", 0);
  scene.Redis(kLiveKeys, "r('set', 'k' .. i, i)");
  scene.Wait(seconds(60));
  const double steps = scene.Metric("orrery_rocksdb_read_steps");
  scene.Do([&](faults::ClientHost& host, Deadline deadline) {
    REQUIRE(EnsureKeyspace(host.pd(), {.name = "gone", .id = 1000}, deadline).ok());
    const KeyspaceOverview keyspace = FindKeyspace(host.pd(), "gone", deadline).value();
    const ClientOptions options{.stores = {StoreId(1), StoreId(2), StoreId(3)}};
    return DeleteKeyspace(host.runtime(), host.rpc(), host.pd(), options, keyspace, [&] { return deadline; }).status();
  });
  scene.Wait(seconds(60));
  CHECK(scene.Metric("orrery_rocksdb_read_steps") - steps < kLiveKeys / 10);
}

TEST_CASE("Cleanup: a follower notes collections that came and went within one batch") {
  CleanupScene scene;
  scene.LeadAt(1);
  const uint64_t versions = scene.Rows(ColumnFamily::kWrite);
  scene.Do([](faults::ClientHost& host, Deadline deadline) -> Status {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, RedisVisit::Open(host.runtime(), "node1:6379", deadline));
    for (const std::string key : {"a", "b", "c", "d"}) {
      ORRERY_RETURN_IF_ERROR(visit.Ask({"SADD", key, "1", "2"}, deadline).status());
      ORRERY_RETURN_IF_ERROR(visit.Ask({"DEL", key}, deadline).status());
    }
    return Status::Ok();
  });
  scene.cluster.Crash(StoreId(1));
  scene.Wait(seconds(240));
  CHECK(scene.Rows(ColumnFamily::kWrite) == versions);
}

TEST_CASE("Cleanup: a new leader at once removes what it had left to the old one") {
  constexpr uint64_t kKeys = 20;
  for (const bool splits : {false, true}) {
    INFO(splits);
    CleanupScene scene;
    // Their rounds begin at different times, so that each can visit a key while another one leads.
    for (const uint64_t store : {2, 3}) {
      scene.cluster.Crash(StoreId(store));
      scene.cluster.Boot(StoreId(store));
      scene.Wait(milliseconds(10'700));
    }
    for (uint64_t i = 1; i <= kKeys; ++i) scene.PutRaw(1, std::to_string(i), i);
    scene.Wait(seconds(60));  // The grace of raw rows.
    scene.Redis(kKeys, "r('set', 'k' .. i, i, 'ex', i)");
    for (uint64_t turn = 0; turn < 2 * kKeys; ++turn) scene.LeadAt(3 - turn % 3, milliseconds(500));
    if (splits) scene.SplitAt(TxnRow(RedisPlace(0, "k15")), seconds(1));
    scene.LeadAt(2, seconds(6));
    CHECK(scene.Rows(ColumnFamily::kData) == 0);
    double removed = 0;
    for (const uint64_t store : {1, 2, 3}) removed += scene.MetricOf(store, "orrery_redis_sweep_removed_rows_total");
    CHECK(removed == kKeys);
    // It takes over once: afterwards it reads no key before its time.
    scene.Wait(seconds(40));
    const std::string reads = R"(orrery_cleanup_read_rows_total{task="redis"})";
    const double reads_before = scene.MetricOf(2, reads);
    scene.Redis(kKeys, "r('set', 'k' .. i, i, 'ex', 20)");
    scene.Wait(seconds(15));
    CHECK(scene.MetricOf(2, reads) == reads_before);
  }
}

TEST_CASE("Cleanup: only the leader judges members whose record is in another region, and a new one does at once") {
  constexpr uint64_t kMembers = 300;
  CleanupScene scene;
  scene.Redis(kMembers, "r('sadd', 'set', i)");
  scene.SplitAt(TxnRow(RedisPlace(0, "set") + kRedisRow));
  scene.LeadAt(2);
  const std::string reads = R"(orrery_cleanup_read_rows_total{task="redis"})";
  const double leader_before = scene.MetricOf(2, reads);
  const double follower_before = scene.MetricOf(3, reads);
  for (int i = 0; i < 31 && scene.MetricOf(2, reads) == leader_before; ++i) scene.Wait(seconds(10));
  scene.Wait(seconds(10));
  CHECK(scene.MetricOf(2, reads) > leader_before);
  CHECK(scene.MetricOf(3, reads) == follower_before);

  scene.LeadAt(3, seconds(6));  // The next regular check is minutes away.
  CHECK(scene.MetricOf(3, reads) > follower_before);
  scene.Redis(1, "r('del', 'set')");
  scene.Wait(seconds(15));
  CHECK(scene.MetricOf(3, "orrery_redis_sweep_removed_rows_total") >= kMembers);
}

TEST_CASE("Cleanup: all that dies leaves the disk, whatever happens to the stores in between") {
  for (const std::string event : {"nothing", "restart", "no cache", "snapshot", "split"}) {
    INFO(event);
    CleanupScene scene(event == "no cache" ? 0 : 8 << 20);
    scene.Redis(1, "r('hset', 'live', 'field', 1) r('set', 'later', 1, 'ex', 99999)");
    scene.Wait(seconds(1));  // Until store 2 has applied it.
    const uint64_t versions = scene.Rows(ColumnFamily::kWrite);
    if (event == "snapshot") scene.cluster.Crash(StoreId(2));
    scene.Wait(seconds(10));
    scene.PutRaw(kLiveKeys, "", 150);
    scene.Redis(300, "for _, k in ipairs{'deleted', 'replaced', 'renewed', 'expiring'} do r('sadd', k, i) end");
    scene.Redis(1, "r('set', 'long', ('x'):rep(999), 'ex', 150) r('expire', 'expiring', 150)");
    if (event == "snapshot") {
      for (int i = 0; i < 150; ++i) {
        scene.Redis(1, "r('set', 'short', 1, 'ex', 150)");
        scene.PutRaw(1, "", 150);
      }
      scene.Wait(seconds(20));
      scene.cluster.Boot(StoreId(2));
    }
    scene.Wait(seconds(45));
    if (event == "snapshot") REQUIRE(scene.cluster.watch().snapshots() >= 2);
    if (event == "restart" || event == "no cache") scene.RestartAll();
    if (event == "split") scene.SplitAt(TxnRow(RedisPlace(0, "deleted") + kRedisRow));
    scene.LeadAt(2);
    scene.Redis(1, "r('del', 'deleted', 'renewed') r('set', 'replaced', 1) r('sadd', 'renewed', 1)");
    scene.Wait(seconds(240));
    CHECK(scene.Rows(ColumnFamily::kData) == 0);
    CHECK(scene.Rows(ColumnFamily::kWrite) == versions + 3);
  }
}

TEST_CASE("Cleanup: steady compactions do not keep a region that sleeps again from reporting what has changed") {
  CleanupScene scene;
  const Bytes raw_row = RowKey(KeyMode::kRaw, Keyspace(), "k");
  const auto reported_bytes = [&] {
    const std::vector<RegionOverview> regions = scene.cluster.Overview().regions;
    return std::ranges::find_if(
               regions, [&](const auto& each) { return each.region.id != kPdRegion && each.region.Contains(raw_row); })
        ->size_bytes;
  };
  const auto keep_compacting = [&](int rounds) {
    for (int round = 0; round < rounds; ++round) {
      scene.Redis(20, "r('SET', 'gone' .. i, 'v') r('DEL', 'gone' .. i)");
      scene.Compact();
    }
  };
  scene.Wait(seconds(15));
  keep_compacting(3);
  const uint64_t before = reported_bytes();
  scene.PutRaw(kLiveKeys, "", 0);
  keep_compacting(6);
  CHECK(reported_bytes() > before);
}

TEST_CASE("Timers: a key expires on time while a large collection is being removed, also after a restart") {
  constexpr uint64_t kMembers = 6000;
  const std::string removed = "orrery_redis_sweep_removed_rows_total";
  CleanupScene scene(8 << 20, minutes(10));
  REQUIRE(scene.cluster.Finalize().ok());
  scene.Redis(kMembers, "r('sadd', 'audience', i)");
  const SomeSizes sizes({{"size.server.cleanup.rows", 1}});
  CHECK(scene.LatenessOfEvents(1, "r('unlink', 'audience') r('set', due(3000), 1, 'px', 3000)") < seconds(2));
  CHECK(scene.Metric(removed) > 10);

  // The stores forget the key's timer, and have to pass the members to find it.
  scene.Redis(1, "r('set', 'order', 1, 'px', 2000)");
  for (const uint64_t store : {1, 2, 3}) scene.cluster.Crash(StoreId(store));
  for (const uint64_t store : {1, 2, 3}) scene.cluster.Boot(StoreId(store));
  for (int i = 0; i < 100 && scene.cluster.Page(StoreId(1), "/metrics").find(removed) == std::string::npos; ++i) {
    scene.Wait(milliseconds(100));
  }
  for (int i = 0; i < 300 && scene.Metric(removed) < 500; ++i) scene.Wait(milliseconds(100));
  CHECK(scene.Metric(removed) >= 500);
  CHECK(scene.Metric(removed) < kMembers / 2);
  CHECK(scene.NewestVersionIsDelete("order"));
}

TEST_CASE("Timers: a key whose time to live was prolonged expires on time") {
  CleanupScene scene;
  REQUIRE(scene.cluster.Finalize().ok());
  scene.Redis(1, "r('set', 'k1:due:5000', 1, 'px', 3000)");
  CHECK(scene.LatenessOfEvents(1, "r('pexpire', due(5000), 5000)") < seconds(2));
}

TEST_CASE("Timers: keys that expire together among many live ones cost three rows each") {
  constexpr uint64_t kExpiring = 300;
  CleanupScene scene;
  REQUIRE(scene.cluster.Finalize().ok());
  const SomeSizes sizes({{"size.key_timers.bytes", 100'000}, {"size.due_ranges.bytes", 20'000}});
  scene.Redis(10 * kExpiring, "r('set', 'k' .. i, 1, 'ex', 3600 + i)");
  scene.Wait(seconds(10));
  const double before = scene.Metric(ReadRowsOf("redis"));
  CHECK(scene.LatenessOfEvents(kExpiring, "r('set', due(20000), 1, 'px', 20000)") < seconds(2));
  scene.Wait(seconds(5));
  CHECK(scene.Metric(ReadRowsOf("redis")) - before <= 3 * kExpiring);
}

TEST_CASE("Timers: five times as many keys as there is room for expire on time") {
  CleanupScene scene;
  REQUIRE(scene.cluster.Finalize().ok());
  const SomeSizes sizes({{"size.key_timers.bytes", 20'000}, {"size.due_ranges.bytes", 5'000}});
  CHECK(scene.LatenessOfEvents(450, "local ms = 70000 + i * 7919 % 450 * 150 r('set', due(ms), 1, 'px', ms)") <
        seconds(2));
  CHECK(scene.Metric(ReadRowsOf("redis")) <= 32 * 450);
}

TEST_CASE("Timers: a broadcasting client hears of expired keys and fields, although events are off") {
  CleanupScene scene;
  REQUIRE(scene.cluster.Finalize().ok());
  CHECK(scene.Lateness({{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON", "BCAST"}}, 12, R"(
      local ms = 66000 + i * 700
      if i % 2 == 0 then r('set', due(ms), 1, 'px', ms)
      else r('hset', due(ms), 'a', 1, 'b', 2) r('hpexpire', due(ms), ms, 'fields', 1, 'a') end)") < seconds(2));
}

TEST_CASE("Old versions: a few cost a few rows each and wait, unless they are a tenth of the rows or space is short") {
  constexpr uint64_t kRows = 20'000;
  constexpr uint64_t kFew = kRows / 1000;
  CleanupScene scene(8 << 20, seconds(30));
  const auto read_rows = [&scene] {
    return scene.MetricOf(1, ReadRowsOf("versions")) + scene.MetricOf(2, ReadRowsOf("versions")) +
           scene.MetricOf(3, ReadRowsOf("versions"));
  };
  for (uint64_t part = 0; part < 10; ++part) scene.Redis(kRows / 10, fmt::format("r('set', i .. ':{}', 1)", part));
  scene.Wait(seconds(80));
  const uint64_t versions = scene.Rows(ColumnFamily::kWrite);
  const double before = read_rows();
  scene.Redis(kFew, "r('set', i * 100 .. ':0', 2)");
  scene.Compact();
  scene.Wait(seconds(80));
  CHECK(read_rows() - before > 0);
  CHECK(read_rows() - before <= 50 * kFew);
  CHECK(scene.Rows(ColumnFamily::kWrite) > versions);
  scene.Wait(seconds(130));  // A retention for each 4,096 rows.
  CHECK(scene.Rows(ColumnFamily::kWrite) == versions);

  const double before_many = read_rows();
  scene.Redis(kRows / 10, "r('set', i .. ':5', 2)");
  scene.Wait(seconds(80));
  CHECK(scene.Rows(ColumnFamily::kWrite) == versions);
  CHECK(read_rows() - before_many <= 50 * kRows / 10);

  scene.Redis(kFew, "r('set', i * 100 .. ':0', 3)");
  scene.Compact();
  sim::SimDisk& disk = scene.cluster.world().DiskOf(NodeId(3));
  disk.SetSize(disk.used_bytes() + (6 << 20));
  scene.Wait(seconds(80));
  CHECK(scene.Rows(ColumnFamily::kWrite) == versions);
}

TEST_CASE("Old versions: the counts of a removed replica stay until no crash can bring it back") {
  CleanupScene scene(8 << 20, minutes(10));
  scene.LeadAt(1);
  scene.Redis(20, "r('set', 'k', i)");
  scene.Wait(seconds(10));
  const NodeId node(2);
  const NodeLayers layers = LayersOf(*scene.cluster.world().NodeOf(node)).value();
  const RegionId region = layers.data.store().FindByKey(TxnRow(RedisPlace(0, "k")))->region_id();
  const VersionCounts& counts = layers.services.cleanup().versions();

  scene.cluster.world().SetDiskStuck(node, true);
  scene.Do([&](faults::ClientHost& host, Deadline deadline) {
    return AdminClient(host.runtime(), host.rpc(), host.kv(), region).ChangeMembers({}, {StoreId(2)}, deadline);
  });
  scene.Wait(seconds(30));
  REQUIRE(layers.data.store().Find(region) == nullptr);
  CHECK_FALSE(counts.outline().spans().empty());

  scene.cluster.world().SetDiskStuck(node, false);
  scene.Wait(seconds(30));
  CHECK(counts.outline().spans().empty());
}

TEST_CASE("Old versions: late and imported versions lower the floor that a restart continues from") {
  VersionCounts counts(minutes(10));
  const std::vector<KeySpan> replicas = {{"x", "xm"}, {"xm", "y"}};
  counts.Align(replicas, true);
  counts.RaiseFloors(Timestamp(100));
  const auto floors_after_restart = [&] {
    CHECK(counts.TakeOutlineChange());
    VersionCounts restarted(minutes(10));
    restarted.Align(replicas, false);
    restarted.Restore({KeySpan()}, counts.Floors());
    return std::vector{restarted.Find(replicas[0])->floor().value(), restarted.Find(replicas[1])->floor().value()};
  };
  counts.Count("xa", Timestamp(150), 1);
  CHECK(floors_after_restart() == std::vector<uint64_t>{100, 100});
  counts.Count("xa", Timestamp(50), 1);
  CHECK(floors_after_restart() == std::vector<uint64_t>{49, 100});
  counts.Forget("xm", "y");
  CHECK(floors_after_restart() == std::vector<uint64_t>{49, 0});
}

TEST_CASE("Old versions: a search waits for a day at most, also across a split") {
  const Duration retention = minutes(10);
  const Instant now;
  RangeVersions versions;
  versions.Forget();
  versions.OnRemovable(MakeTimestamp(1, 0), now);
  versions.OnSearched("", 100'000'000);
  CHECK(versions.is_clean());
  for (uint64_t minute = 1; minute <= 1000; ++minute) versions.Count(MakeTimestamp(minute * 60'000, 0), 1, retention);
  CHECK(versions.young() == 1000);
  CHECK(versions.Allowance(now, retention) == 0);
  versions.OnRemovable(MakeTimestamp(1000 * 60'000, 0), now);
  CHECK(versions.Allowance(now + hours(23), retention) == 10'000);
  versions.OnSearched("k", 10'000);
  CHECK(versions.Allowance(now + hours(23), retention) == 0);
  CHECK(versions.Allowance(now + hours(24), retention) > 100'000'000);

  RangeVersions half;
  half.Inherit(versions, retention);
  half.OnRemovable(MakeTimestamp(1000 * 60'000, 0), now + hours(24));
  CHECK(half.position().empty());
  CHECK(half.Allowance(now + hours(24), retention) > 100'000'000);
}

TEST_CASE("Old versions: from cluster version 4 on, a safe point costs an idle region no entry") {
  CleanupScene scene;
  scene.Redis(9, "r('set', 'k' .. i, 1) r('set', 'k' .. i, 2)");
  for (const char* key : {"k3", "k6"}) scene.SplitAt(TxnRow(RedisPlace(0, key)));
  const auto entries_in = [&scene](Duration span) {
    const auto count = [&scene] {
      size_t entries = 0;
      for (const RegionOverview& each : scene.cluster.Overview().regions) {
        if (each.region.id != kPdRegion) entries += scene.cluster.watch().Entries(each.region.id);
      }
      return entries;
    };
    const size_t before = count();
    scene.Wait(span);
    return count() - before;
  };
  CHECK(entries_in(seconds(20)) >= 9);
  REQUIRE(scene.cluster.Finalize().ok());
  scene.Wait(seconds(30));
  CHECK(entries_in(seconds(60)) == 0);
  CHECK(scene.cluster.ProbeCount("server.garbage.safe_point_unlogged") >= 3 * 15);  // The safe point has moved on.
}

}  // namespace
}  // namespace orrery
