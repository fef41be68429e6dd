#include <doctest/doctest.h>

#include "runtime/fiber/scheduler.h"
#include "tests/cluster/transaction_scene.h"

// Transactions and requests of many keys in the simulator: they are split, and other work runs meanwhile.

namespace orrery {
namespace {

std::vector<Bytes> ManyNumberedKeys(size_t count) {
  std::vector<Bytes> keys;
  keys.reserve(count);
  for (size_t i = 0; i < count; ++i) keys.push_back("k" + std::to_string(100'000 + i));
  return keys;
}

Status WriteEveryKey(const TransactionScene& scene, const std::vector<Bytes>& keys, bool pessimistic) {
  const Deadline deadline = scene.In(seconds(200));
  ORRERY_ASSIGN_OR_RETURN(const auto txn,
                          scene.transactions.Begin({.pessimistic = pessimistic, .lock_life = seconds(60)}, deadline));
  ORRERY_RETURN_IF_ERROR(txn->LockKeys(keys, deadline));
  for (const Bytes& key : keys) ORRERY_RETURN_IF_ERROR(txn->Put(key, key, deadline));
  return txn->Commit(deadline).status();
}

TEST_CASE("Large requests: no step of a large transaction is one large log entry") {
  Cluster cluster({.placement = true});
  TellWith(cluster, [&](const TransactionScene& scene) {
    CHECK(WriteEveryKey(scene, {"first"}, false).ok());
    const size_t before = cluster.watch().Entries(kFirstTransactionalRegion);
    CHECK(WriteEveryKey(scene, ManyNumberedKeys(4000), true).ToString() == "OK");
    CHECK(scene.transactions.Settle(scene.In(seconds(20))));
    // Four requests each to lock, prewrite and commit.
    CHECK(cluster.watch().Entries(kFirstTransactionalRegion) - before >= 12);
  });
}

TEST_CASE("Large requests: a transaction that overfills the stores' write windows does not leave them idle") {
  Cluster cluster({.placement = true, .split_bytes = uint64_t{64} << 10, .tune = [](StoreOptions& options) {
                     options.write_bytes_max = uint64_t{16} << 10;
                   }});
  TellWith(cluster, [&](const TransactionScene& scene) {
    for (const Duration limit : {seconds(60), seconds(2), seconds(2)}) {
      const auto txn = scene.transactions.Begin({}, scene.In(limit));
      REQUIRE(txn.ok());
      for (const Bytes& key : ManyNumberedKeys(1000)) CHECK((*txn)->Put(key, Bytes(3000, 'v'), scene.In(limit)).ok());
      CHECK((*txn)->Commit(scene.In(limit)).status().ToString() == "OK");
      scene.runtime.scheduler.SleepFor(seconds(60));  // The regions split, and the client's routes go stale.
    }
  });
  CHECK(cluster.ProbeCount("client.busy_store_has_room") > 0);
}

TEST_CASE("Large requests: an impatient client commits many keys that the stores must read from disk") {
  Cluster cluster({.placement = true, .tune = [](StoreOptions& options) {
                     options.engine.block_cache_bytes = 0;
                     options.engine.write_buffer_bytes = uint64_t{16} << 10;
                   }});
  TellWith(cluster, [&](const TransactionScene& scene) {
    const std::vector<Bytes> keys = ManyNumberedKeys(1000);
    CHECK(WriteEveryKey(scene, keys, false).ToString() == "OK");
    TransactionClient impatient(scene.runtime, scene.rpc, scene.pd,
                                {.stores = {StoreId(1), StoreId(2), StoreId(3)}, .attempt_timeout = milliseconds(40)});
    const Deadline deadline = scene.In(seconds(5));
    const auto txn = impatient.Begin({.pessimistic = true}, deadline);
    REQUIRE(txn.ok());
    CHECK((*txn)->LockKeys(keys, deadline).ToString() == "OK");
    for (const Bytes& key : keys) CHECK((*txn)->Put(key, "new", deadline).ok());
    CHECK((*txn)->Commit(deadline).status().ToString() == "OK");
  });
}

TEST_CASE("Large requests: a large transaction is whole although a store loses power meanwhile") {
  const std::vector<Bytes> keys = ManyNumberedKeys(3000);
  for (uint64_t store = 1; store <= 3; ++store) {
    Cluster cluster({.placement = true});
    bool restarted = false;
    TellWith(cluster, [&](const TransactionScene& scene) {
      CHECK(WriteEveryKey(scene, {"first"}, false).ok());
      const size_t before = cluster.watch().Entries(kFirstTransactionalRegion);
      const Task fault = scene.runtime.domain.Spawn("fault", [&] {
        while (cluster.watch().Entries(kFirstTransactionalRegion) == before)
          scene.runtime.scheduler.SleepFor(microseconds(100));
        cluster.world().Schedule(cluster.world().Now() + microseconds(200), "test/power loss", [&] {
          cluster.world().Restart(NodeId(store), sim::CrashKind::kPowerLoss);
          restarted = true;
        });
      });
      CHECK(WriteEveryKey(scene, keys, false).ToString() == "OK");
      CHECK(restarted);
      const Deadline deadline = scene.In(seconds(100));
      const auto rows = scene.transactions.At(scene.transactions.Now(deadline).value()).BatchGet(keys, deadline);
      REQUIRE(rows.ok());
      CHECK(rows->size() == keys.size());
    });
  }
}

TEST_CASE("Large requests: a small read overtakes a large one that is served from memory") {
  Cluster cluster({.placement = true});
  TellWith(cluster, [&](const TransactionScene& scene) {
    CHECK(WriteEveryKey(scene, {"first"}, false).ok());
    const Deadline deadline = scene.In(seconds(100));
    const Timestamp now = scene.transactions.Now(deadline).value();
    RegionCaller regions(scene.runtime, scene.rpc, ClientOptions{.stores = {StoreId(1), StoreId(2), StoreId(3)}});
    const RegionCaller::Route route = regions.Locate(PlaceOf("k"), deadline).value();
    std::vector<size_t> answered;
    const auto read = [&](size_t count) {
      kvrpcpb::BatchGetRequest request;
      request.set_version(now.value());
      for (const Bytes& key : ManyNumberedKeys(count)) request.add_keys(key);
      kvrpcpb::BatchGetResponse response;
      CHECK(regions.Ask(route, StoreMethod::kKvBatchGet, request, response, deadline).ok());
      CHECK(!response.has_error());
      answered.push_back(count);
    };
    read(2);  // Finds the leader.
    Task large = scene.runtime.domain.Spawn("large", [&] { read(30'000); });
    scene.runtime.scheduler.Yield();
    read(1);
    large.Join();
    CHECK(answered == std::vector<size_t>{2, 1, 30'000});
  });
}

}  // namespace
}  // namespace orrery
