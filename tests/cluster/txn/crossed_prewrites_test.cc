#include <doctest/doctest.h>

#include <set>

#include "client/manual_transaction.h"
#include "runtime/fiber/scheduler.h"
#include "tests/cluster/transaction_scene.h"

namespace orrery {
namespace {

/// Writes "a" and "z". The prewrite of `arrived` has reached its region already.
std::unique_ptr<Transaction> BeginCrossed(const TransactionScene& scene, const Bytes& arrived, bool async_commit) {
  const Deadline deadline = scene.In(seconds(30));
  auto txn = scene.transactions.Begin({.async_commit = async_commit}, deadline).value();
  for (const char* key : {"a", "z"}) REQUIRE(txn->Put(key, arrived, deadline).ok());
  RegionCaller regions(scene.runtime, scene.rpc, {.stores = {StoreId(1), StoreId(2), StoreId(3)}});
  ManualTransaction early{.regions = regions, .start = txn->start(), .primary = "a", .ttl_ms = 600'000};
  if (async_commit) early.secondaries = {"z"};
  REQUIRE(early.Prewrite(arrived, arrived, deadline).ok());
  return txn;
}

TEST_CASE("Lock waits: a request that waits for a lock does not keep the holder's commit out") {
  Cluster cluster({.placement = true, .tune = [](StoreOptions& options) { options.requests_max = 1; }});
  TellWith(cluster, [&](const TransactionScene& scene) {
    scene.runtime.scheduler.SleepFor(seconds(10));
    const Deadline deadline = scene.In(seconds(30));
    const auto holder = scene.transactions.Begin({.pessimistic = true}, deadline).value();
    const auto waiter = scene.transactions.Begin({.pessimistic = true}, deadline).value();
    REQUIRE(holder->Put("key", "first", deadline).ok());
    Task waiting = scene.runtime.domain.Spawn("waiter", [&] { CHECK(waiter->Put("key", "second", deadline).ok()); });
    scene.runtime.scheduler.SleepFor(milliseconds(50));
    CHECK(holder->Commit(scene.In(milliseconds(300))).ok());
    waiting.Join();
    CHECK(waiter->Commit(deadline).ok());
  });
}

TEST_CASE("Lock waits: a reserved key is kept while its deadline moves, and lost when its holder hangs") {
  Cluster cluster({.placement = true});
  TellWith(cluster, [&](const TransactionScene& scene) {
    scene.runtime.scheduler.SleepFor(seconds(10));
    const auto write = [&](const Bytes& value) {
      const Deadline deadline = scene.In(seconds(8));
      const auto txn = scene.transactions.Begin({.pessimistic = true}, deadline).value();
      return txn->Put("key", value, deadline).ok() && txn->Commit(deadline).ok();
    };
    Deadline wanted_until = scene.In(seconds(1));
    const auto holder = scene.transactions.Begin({}, wanted_until).value();
    REQUIRE(holder->Reserve({"key"}, wanted_until, &wanted_until).ok());
    wanted_until = scene.In(seconds(9));
    CHECK_FALSE(write("early"));
    CHECK(write("late"));
    const Deadline deadline = scene.In(seconds(30));
    REQUIRE(holder->Put("key", "held", deadline).ok());
    CHECK(holder->Commit(deadline).code() == StatusCode::kConflict);
    CHECK(scene.transactions.At(scene.transactions.Now(deadline).value()).Get("key", deadline).value() == "late");
  });
}

TEST_CASE("Crossed prewrites: of two optimistic transactions that block each other, the older gives way") {
  for (const bool async_commit : {false, true}) {
    Cluster cluster({.placement = true});
    TellWith(cluster, [&](const TransactionScene& scene) {
      scene.runtime.scheduler.SleepFor(seconds(10));
      const Deadline deadline = scene.In(seconds(30));
      AdminClient admin(scene.runtime, scene.rpc, scene.kv);
      REQUIRE(admin.Split(TxnRow("m"), RegionId(900), deadline).ToString() == "OK");
      const auto older = BeginCrossed(scene, "a", async_commit);
      const auto younger = BeginCrossed(scene, "z", async_commit);
      Task other = scene.runtime.domain.Spawn("younger", [&] { CHECK(younger->Commit(deadline).ok()); });
      CHECK(older->Commit(deadline).code() == StatusCode::kConflict);
      CHECK(older->failure() == TransactionFailure::kConflict);
      other.Join();
      const Timestamp now = scene.transactions.Now(deadline).value();
      CHECK(scene.transactions.At(now).BatchGet({"a", "z"}, deadline).value() ==
            std::map<Bytes, Bytes>{{"a", "z"}, {"z", "z"}});
    });
  }
}

TEST_CASE("Crossed prewrites: an optimistic transaction gives way to an older pessimistic one that waits for it") {
  Cluster cluster({.placement = true});
  TellWith(cluster, [&](const TransactionScene& scene) {
    scene.runtime.scheduler.SleepFor(seconds(10));
    const Deadline deadline = scene.In(seconds(30));
    AdminClient admin(scene.runtime, scene.rpc, scene.kv);
    REQUIRE(admin.Split(TxnRow("m"), RegionId(900), deadline).ToString() == "OK");
    const auto older = scene.transactions.Begin({.pessimistic = true}, deadline).value();
    REQUIRE(older->Put("z", "locked", deadline).ok());
    const auto younger = BeginCrossed(scene, "a", false);
    Task other = scene.runtime.domain.Spawn("older", [&] { CHECK(older->Put("a", "locked", deadline).ok()); });
    CHECK(younger->Commit(deadline).code() == StatusCode::kConflict);
    other.Join();
    CHECK(older->Commit(deadline).ok());
  });
}

TEST_CASE("Crossed prewrites: two transactions that have each read what the other reserves do not wait for ever") {
  Cluster cluster({.placement = true});
  TellWith(cluster, [&](const TransactionScene& scene) {
    scene.runtime.scheduler.SleepFor(seconds(10));
    const Deadline deadline = scene.In(seconds(30));
    const auto begin = [&](const Bytes& written, const Bytes& read) {
      auto txn = scene.transactions.Begin({}, deadline).value();
      REQUIRE(txn->Reserve({written}, deadline).ok());
      txn->AvoidReservations();
      REQUIRE(txn->Put(written, "v", deadline).ok());
      REQUIRE(txn->LockKeys({read}, deadline).ok());
      return txn;
    };
    const auto first = begin("a", "b");
    const auto second = begin("b", "a");
    std::set<StatusCode> codes;
    Task other = scene.runtime.domain.Spawn("second", [&] { codes.insert(second->Commit(deadline).code()); });
    codes.insert(first->Commit(deadline).code());
    other.Join();
    codes.erase(StatusCode::kOk);
    CHECK(codes == std::set{StatusCode::kConflict});
  });
}

}  // namespace
}  // namespace orrery
