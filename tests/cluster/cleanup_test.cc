#include <doctest/doctest.h>
#include <fmt/format.h>

#include "api/protocol/resp/redis_visit.h"
#include "faults/cluster/client_host.h"
#include "runtime/fiber/scheduler.h"
#include "server/node/store_data.h"
#include "server/node_layers.h"
#include "server/redis/cluster/door_name.h"
#include "server/redis/data/layout.h"
#include "storage/store_directory.h"
#include "tests/cluster/cluster_fixture.h"

namespace orrery {
namespace {

constexpr uint64_t kLiveKeys = 1500;

/// Three stores, of which only the first serves Redis.
struct CleanupScene {
  explicit CleanupScene(uint64_t cache_bytes = 8 << 20)
      : cluster({.clients = 1,
                 .placement = true,
                 .status_pages = true,
                 .versions_kept = seconds(5),
                 .configure = [cache_bytes](StoreConfig& config) {
                   if (config.store == StoreId(1)) config.doors[kRedisDoor] = "node1:6379";
                   config.redis_password.clear();
                   config.placement.plans = false;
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
  void PutRaw(uint64_t count, const std::string& suffix, uint64_t ttl_s) {
    std::vector<KeyValue> pairs(count);
    for (uint64_t i = 0; i < count; ++i) pairs[i] = {.key = fmt::format("k{}{}", i, suffix), .value = "v"};
    Do([&](faults::ClientHost& host, Deadline deadline) { return host.kv().BatchPut(pairs, deadline, ttl_s); });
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
  scene.PutRaw(10, "x", 2);
  scene.Redis(10, "r('set', 'k' .. i .. 'x', i, 'ex', 2)");
  scene.Wait(seconds(110));
  CHECK(scene.Rows(ColumnFamily::kData) == kLiveKeys);
  CHECK(scene.Rows(ColumnFamily::kWrite) == versions);
  CHECK(scene.Metric("orrery_redis_sweep_removed_rows_total") == 10);
  for (const char* task : {"raw", "redis", "versions"}) {
    CHECK(scene.Metric(fmt::format(R"(orrery_cleanup_read_rows_total{{task="{}"}})", task)) <= 40);
    CHECK(scene.Metric(fmt::format(R"(orrery_cleanup_backlog_seconds{{task="{}"}})", task)) == 0);
  }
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

}  // namespace
}  // namespace orrery
