#include "server/store/traffic/traffic.h"

#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/rpc_client.h"
#include "tests/cluster/transaction_scene.h"

// Stories about keys that everybody wants.

namespace orrery {
namespace {

const std::vector<StoreId> kStores = {StoreId(1), StoreId(2), StoreId(3)};

Bytes RawRow(const Bytes& key) {
  return RowKey(KeyMode::kRaw, Keyspace(), key);
}

/// With verbs for limits.
struct Scene : TransactionScene {
  Cluster& cluster;

  void Limit(const Bytes& row_key, uint32_t per_second) const {
    const Bytes request = EncodeKeyLimit({.row_key = row_key, .per_second = per_second});
    for (const StoreId store : kStores) {
      const Result<Bytes> told = rpc.Call(Endpoint{NodeIdOf(store)}, TrafficMethod::kLimit, request, In(seconds(10)));
      CHECK_MESSAGE(told.ok(), told.status().ToString());
    }
  }
  /// How often a client that never stops gets through within ten seconds.
  template <class Operation>
  int CountIn(Duration span, Operation&& operation) const {
    int count = 0;
    for (const Deadline end = In(span); !end.PassedAt(runtime.clock.Now());) count += operation(end) ? 1 : 0;
    return count;
  }
};

void Tell(const std::function<void(const Scene&)>& story) {
  Cluster cluster({.placement = true});
  TellWith(cluster, [&](const TransactionScene& scene) {
    REQUIRE(scene.kv.Put("first", "1", scene.In(seconds(30))).ok());
    story(Scene{scene, cluster});
  });
}

/// What the stores say together.
std::map<Bytes, AccessCounts> HotKeys(const Scene& scene) {
  std::map<Bytes, AccessCounts> keys;
  for (const StoreId store : kStores) {
    const Result<Bytes> answer =
        scene.rpc.Call(Endpoint{NodeIdOf(store)}, TrafficMethod::kReport, Bytes(), scene.In(seconds(5)));
    REQUIRE(answer.ok());
    const Result<TrafficReport> report = DecodeTrafficReport(*answer);
    REQUIRE(report.ok());
    for (const HotKey& key : report->keys) keys[key.row_key].Add({.reads = key.reads, .writes = key.writes});
  }
  return keys;
}

Bytes Hottest(const std::map<Bytes, AccessCounts>& keys) {
  REQUIRE_FALSE(keys.empty());
  const auto sum = [](const auto& a, const auto& b) { return a.second.sum() < b.second.sum(); };
  return std::max_element(keys.begin(), keys.end(), sum)->first;
}

TEST_CASE("Traffic: the hottest key is found under a skewed load, of raw data and of transactions") {
  Tell([](const Scene& scene) {
    Random random(3);
    for (int i = 0; i < 2000; ++i) {
      const Bytes key = random.Chance(0.2) ? Bytes("hot") : "key" + std::to_string(random.Below(10'000));
      if (random.Chance(0.5)) {
        CHECK(scene.kv.Get(key, scene.In(seconds(20))).ok());
      } else {
        CHECK(scene.kv.Put(key, "v", scene.In(seconds(20))).ok());
      }
    }
    const std::map<Bytes, AccessCounts> raw = HotKeys(scene);
    CHECK(Hottest(raw) == RawRow("hot"));
    CHECK(raw.at(RawRow("hot")).reads > 20);
    CHECK(raw.at(RawRow("hot")).writes > 20);
    for (int i = 0; i < 500; ++i) {
      const auto txn = scene.transactions.Begin({}, scene.In(seconds(20)));
      REQUIRE(txn.ok());
      CHECK((*txn)->Get("hotter", scene.In(seconds(20))).ok());
      CHECK((*txn)->Put("hotter", "v", scene.In(seconds(20))).ok());
      CHECK((*txn)->Commit(scene.In(seconds(20))).ok());
    }
    CHECK(Hottest(HotKeys(scene)) == TxnRow("hotter"));
  });
}

TEST_CASE("Traffic: a limited key is slowed, others are not, and a change of the leader does not free it") {
  Tell([](const Scene& scene) {
    const auto put = [&](const Bytes& key) {
      return [&scene, key](Deadline end) { return scene.kv.Put(key, "v", end).ok(); };
    };
    const int free = scene.CountIn(seconds(5), put("hot"));
    scene.Limit(RawRow("hot"), 10);
    const int limited = scene.CountIn(seconds(5), put("hot"));
    const int others = scene.CountIn(seconds(5), put("cold"));
    CHECK(free > 500);
    CHECK(others > free * 3 / 4);
    CHECK(limited <= 52);
    CHECK(limited > 10);
    // Who leads next has heard of it, too.
    const auto where = scene.kv.Regions(RawRow("hot"), RawRow("hot") + '\0', scene.In(seconds(10)));
    REQUIRE(where.ok());
    const StoreId heir = where->front().leader == StoreId(1) ? StoreId(2) : StoreId(1);
    CHECK(scene.pd
              .ChangeRegion({.kind = RegionWish::Kind::kTransfer, .region = where->front().region.id, .to = heir},
                            scene.In(seconds(10)))
              .ok());
    scene.runtime.scheduler.SleepFor(seconds(5));
    CHECK(scene.CountIn(seconds(5), put("hot")) <= 52);
    // So has a store that was started anew.
    sim::World& world = scene.cluster.world();
    world.Schedule(world.Now() + seconds(1), "all start anew", [&scene] {
      for (const StoreId store : kStores) scene.cluster.Crash(store);
      for (const StoreId store : kStores) scene.cluster.Boot(store);
    });
    scene.runtime.scheduler.SleepFor(seconds(2));
    CHECK(scene.kv.Put("cold", "v", scene.In(seconds(30))).ok());
    CHECK(scene.CountIn(seconds(5), put("hot")) <= 52);
    scene.Limit(RawRow("hot"), 0);
    CHECK(scene.CountIn(seconds(5), put("hot")) > free * 3 / 4);
  });
}

TEST_CASE("Traffic: limits that are set at the same time all hold") {
  Tell([](const Scene& scene) {
    std::vector<Task> operators;
    for (uint64_t i = 0; i < 4; ++i) {
      operators.push_back(
          scene.runtime.domain.Spawn({"operator", i}, [&scene, i] { scene.Limit(RawRow(std::to_string(i)), 10); }));
    }
    for (Task& task : operators) task.Join();
    const Result<Bytes> answer =
        scene.rpc.Call(Endpoint{NodeIdOf(kStores[0])}, TrafficMethod::kReport, Bytes(), scene.In(seconds(5)));
    REQUIRE(answer.ok());
    CHECK(DecodeTrafficReport(*answer).value().limits.size() == operators.size());
  });
}

TEST_CASE("Traffic: a client that has no time to wait is told why, and a transaction has no effect then") {
  Tell([](const Scene& scene) {
    scene.Limit(RawRow("raw"), 1);
    const auto get = [&] { return scene.kv.Get("raw", scene.In(milliseconds(300))).status(); };
    CHECK(get().ok());
    const Status refused = get();
    CHECK(refused.code() == StatusCode::kTimeout);
    CHECK_MESSAGE(refused.message().find("limited to 1 requests per second") != std::string_view::npos,
                  refused.ToString());
    scene.Limit(RawRow("raw"), 0);

    scene.Limit(TxnRow("txn"), 1);
    const auto write = [&](const Bytes& value) -> Status {
      ORRERY_ASSIGN_OR_RETURN(const auto txn, scene.transactions.Begin({}, scene.In(seconds(5))));
      ORRERY_RETURN_IF_ERROR(txn->Get("txn", scene.In(milliseconds(300))).status());
      ORRERY_RETURN_IF_ERROR(txn->Put("txn", value, scene.In(milliseconds(300))));
      return txn->Commit(scene.In(seconds(5))).status();
    };
    CHECK(write("1").ok());
    const Status told = write("2");
    CHECK(told.code() == StatusCode::kTimeout);
    CHECK_MESSAGE(told.message().find("limited to 1 requests per second") != std::string_view::npos, told.ToString());
    scene.runtime.scheduler.SleepFor(seconds(2));
    const auto now = scene.transactions.Begin({}, scene.In(seconds(5)));
    REQUIRE(now.ok());
    CHECK((*now)->Get("txn", scene.In(seconds(5))).value() == "1");
    CHECK((*now)->Rollback(scene.In(seconds(5))).ok());
  });
}

TEST_CASE("Traffic: metrics tell how hot the hottest keys are, in so many series whatever the keys are") {
  Cluster cluster({.stores = 1, .founders = 1, .status_pages = true});
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(0, 500);
  const std::string page = cluster.Page(StoreId(1), "/metrics");
  CHECK(page.find("orrery_hot_key_requests{rank=\"5\",access=\"write\"} 16\n") != std::string::npos);
  CHECK(page.find("rank=\"6\"") == std::string::npos);
  CHECK(page.find("orrery_hot_region_requests{rank=\"1\",access=\"write\"} ") != std::string::npos);
  CHECK(page.find("orrery_limited_requests_total 0\n") != std::string::npos);
}

TEST_CASE("Traffic: what cannot be limited is refused by name") {
  Tell([](const Scene& scene) {
    const auto limit = [&](const Bytes& row_key) {
      return scene.rpc
          .Call(Endpoint{NodeIdOf(StoreId(1))}, TrafficMethod::kLimit,
                EncodeKeyLimit({.row_key = row_key, .per_second = 1}), scene.In(seconds(10)))
          .status();
    };
    CHECK(limit("no row").code() == StatusCode::kInvalidArgument);
    for (size_t i = 0; i < Traffic::kLimitsMax; ++i) CHECK(limit(RawRow("k" + std::to_string(i))).ok());
    CHECK(limit(RawRow("k0")).ok());
    CHECK(limit(RawRow("one more")).code() == StatusCode::kConflict);
  });
}

}  // namespace
}  // namespace orrery
