#include "client/transaction.h"

#include <doctest/doctest.h>

#include <functional>

#include "client/pd_client.h"
#include "client/testing/fake_store.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery {
namespace {

using testing::FakeCluster;
using testing::FakeStore;

constexpr StoreId kStore{1};
constexpr uint64_t kClient = 2;

/// What a test's body works with, on a fiber of a client process.
struct Client {
  Runtime& runtime;
  TransactionClient& txns;
  FakeCluster& cluster;

  Deadline In(Duration span) const { return Deadline::After(runtime.clock.Now(), span); }
  std::unique_ptr<Transaction> Begin(const TransactionOptions& options = {}) const {
    Result<std::unique_ptr<Transaction>> begun = txns.Begin(options, In(seconds(5)));
    REQUIRE(begun.ok());
    return std::move(begun).value();
  }
  Status Put(const Bytes& key, const Bytes& value) const {
    const auto txn = Begin();
    ORRERY_RETURN_IF_ERROR(txn->Put(key, value, In(seconds(5))));
    return txn->Commit(In(seconds(5))).status();
  }
  Bytes Get(const Bytes& key) const {
    const auto value = Begin()->Get(key, In(seconds(20)));
    REQUIRE_MESSAGE(value.ok(), value.status().ToString());
    return value->value_or("(absent)");
  }
};

class ClientNode final : public Node {
 public:
  /// `driver`: the store that is asked for timestamps and regions.
  ClientNode(Runtime& runtime, FakeCluster& cluster, std::function<void(const Client&)> body, bool& done,
             StoreId driver = kStore)
      : transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        pd_(runtime, rpc_, {driver}),
        txns_(runtime, rpc_, pd_, ClientOptions{.stores = {driver}}) {
    main_ = runtime.domain.Spawn("test", [this, &runtime, &cluster, &done, body = std::move(body)] {
      body(Client{runtime, txns_, cluster});
      done = true;
    });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcClient rpc_;
  PdClient pd_;
  TransactionClient txns_;
  Task main_;
};

void Run(FakeCluster& cluster, std::function<void(const Client&)> body) {
  sim::WorldOptions options;
  options.choices.buggify_active = 0;
  sim::World world(options);
  bool done = false;
  world.AddNode(NodeIdOf(kStore), [&](Runtime& r) { return std::make_unique<FakeStore>(r, cluster); },
                {.has_engine = false});
  world.AddNode(NodeId(kClient), [&](Runtime& r) { return std::make_unique<ClientNode>(r, cluster, body, done); },
                {.has_engine = false});
  world.BootAll();
  world.RunFor(seconds(120));
  CHECK(done);
}

TEST_CASE("Transaction: writes are seen by itself at once, and by others after the commit, all or nothing") {
  FakeCluster cluster;
  cluster.Split("m");
  Run(cluster, [](const Client& client) {
    const auto txn = client.Begin();
    const Deadline deadline = client.In(seconds(5));
    CHECK(txn->Put("a", "1", deadline).ok());
    CHECK(txn->Put("z", "2", deadline).ok());
    CHECK(*txn->Get("z", deadline) == "2");
    CHECK(client.Get("a") == "(absent)");
    const Result<Timestamp> committed = txn->Commit(deadline);
    REQUIRE(committed.ok());
    CHECK(*committed > txn->start());
    CHECK(client.Get("a") == "1");
    CHECK(client.Get("z") == "2");
    CHECK(client.txns.Settle(client.In(seconds(5))));
    CHECK(client.cluster.rows.locks() == 0);
  });
}

TEST_CASE("Timestamps: who waits for one that another was asking for gets it, though that one is killed") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    std::vector<Result<Timestamp>> taken;
    Task first = client.runtime.domain.Spawn("first", [&] { taken.push_back(client.txns.Now(client.In(seconds(5)))); });
    client.runtime.scheduler.Yield();
    Task second =
        client.runtime.domain.Spawn("second", [&] { taken.push_back(client.txns.Now(client.In(seconds(5)))); });
    client.runtime.scheduler.Yield();
    first.Reset();
    second.Join();
    REQUIRE(taken.size() == 1);
    CHECK(taken.front().ok());
    CHECK(client.txns.Now(client.In(seconds(5))).ok());
  });
}

TEST_CASE("Transaction: the later of two that write one key fails, and says why") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    const auto late = client.Begin();
    CHECK(late->Put("a", "late", client.In(seconds(5))).ok());
    CHECK(client.Put("a", "early").ok());
    CHECK(late->Commit(client.In(seconds(5))).code() == StatusCode::kConflict);
    CHECK(late->failure() == TransactionFailure::kConflict);
    CHECK(client.Get("a") == "early");
  });
}

TEST_CASE("Transaction: one region takes one request, several take a prewrite each before the answer") {
  FakeCluster cluster;
  cluster.Split("m");
  Run(cluster, [](const Client& client) {
    CHECK(client.Put("a", "1").ok());
    CHECK(client.cluster.requests[StoreMethod::kKvPrewrite] == 1);
    const auto txn = client.Begin();
    CHECK(txn->Put("b", "2", client.In(seconds(5))).ok());
    CHECK(txn->Put("y", "2", client.In(seconds(5))).ok());
    CHECK(txn->Commit(client.In(seconds(5))).ok());
    CHECK(client.cluster.requests[StoreMethod::kKvPrewrite] == 3);
    CHECK(client.cluster.requests[StoreMethod::kKvCommit] == 0);  // They follow.
  });
}

TEST_CASE("Transaction: where stores fall back, the primary's commit decides") {
  FakeCluster cluster;
  cluster.Split("m");
  cluster.rows.falls_back = true;
  Run(cluster, [](const Client& client) {
    const auto txn = client.Begin();
    CHECK(txn->Put("a", "1", client.In(seconds(5))).ok());
    CHECK(txn->Put("z", "1", client.In(seconds(5))).ok());
    CHECK(txn->Commit(client.In(seconds(5))).ok());
    CHECK(client.cluster.requests[StoreMethod::kKvCommit] == 1);
    CHECK(client.Get("z") == "1");
  });
}

TEST_CASE("Transaction: a lost answer is asked for again; without any answer nobody knows") {
  for (const StoreMethod method : {StoreMethod::kKvPrewrite, StoreMethod::kKvCommit}) {
    FakeCluster cluster;
    cluster.rows.falls_back = method == StoreMethod::kKvCommit;
    Run(cluster, [method](const Client& client) {
      client.cluster.lost_answers[method] = 1;
      CHECK(client.Put("a", "1").ToString() == "OK");
      client.cluster.lost_answers[method] = 1'000'000;
      CHECK(client.Put("a", "2").code() == StatusCode::kUnknownOutcome);
      client.cluster.lost_answers[method] = 0;
      CHECK(client.Get("a") == "2");
    });
  }
}

TEST_CASE("Transaction: a commit that is cancelled while it waits for an answer takes effect on all keys or none") {
  for (const StoreMethod method : {StoreMethod::kKvPrewrite, StoreMethod::kKvCommit}) {
    for (const bool falls_back : {false, true}) {
      FakeCluster cluster;
      cluster.Split("m");
      cluster.rows.falls_back = falls_back;
      cluster.lost_answers[method] = 1'000'000;
      Run(cluster, [method](const Client& client) {
        Task writer = client.runtime.domain.Spawn("writer", [&client] {
          const Deadline deadline = client.In(seconds(30));
          const auto txn = client.Begin({.pessimistic = true});
          for (const Bytes key : {"a", "z"}) {
            REQUIRE(txn->LockKeys({key}, deadline).ok());
            REQUIRE(txn->Put(key, "1", deadline).ok());
          }
          txn->Commit(deadline).status().IgnoreError();
        });
        while (client.cluster.requests[method] == 0) client.runtime.scheduler.SleepFor(milliseconds(1));
        writer.Reset();
        client.cluster.lost_answers[method] = 0;
        CHECK(client.txns.Settle(client.In(seconds(30))));
        CHECK(client.cluster.rows.locks() == 0);
        CHECK(client.Get("z") == client.Get("a"));
        if (method == StoreMethod::kKvCommit) CHECK(client.Get("z") == "1");
      });
    }
  }
}

TEST_CASE("Transaction: the primary's heartbeats begin while other keys of the first call still wait") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    const auto holder = client.Begin({.pessimistic = true, .lock_life = seconds(60)});
    REQUIRE(holder->LockKeys({"z"}, client.In(seconds(5))).ok());
    client.cluster.Split("m");  // The client still takes both keys for one region's.
    const auto txn = client.Begin({.pessimistic = true, .lock_life = seconds(1)});
    CHECK_FALSE(txn->LockKeys({"a", "z"}, client.In(seconds(3))).ok());
    CHECK(client.cluster.requests[StoreMethod::kKvTxnHeartBeat] > 0);
  });
}

TEST_CASE("Transaction: regions that split meanwhile are asked anew") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    CHECK(client.Put("a", "1").ok());
    client.cluster.Split("m");
    const auto txn = client.Begin();
    for (const char* key : {"b", "n", "z"}) CHECK(txn->Put(key, "2", client.In(seconds(5))).ok());
    client.cluster.Split("x");
    CHECK(txn->Commit(client.In(seconds(5))).ok());
    const Result<std::vector<KeyValue>> pairs = client.Begin()->Scan({.begin = "a"}, client.In(seconds(5)));
    REQUIRE(pairs.ok());
    CHECK(pairs->size() == 4);
  });
}

TEST_CASE("Transaction: the pauses of a scan do not grow with the outdated regions that it has passed") {
  FakeCluster cluster;
  for (char key = 'b'; key <= 'z'; ++key) cluster.Split(Bytes(1, key));
  Run(cluster, [](const Client& client) {
    CHECK(client.Put("z", "1").ok());
    CHECK(client.Begin()->Scan({.begin = "a"}, client.In(seconds(5))).ok());
    for (char key = 'a'; key <= 'z'; ++key) client.cluster.Split(Bytes(2, key));
    CHECK(client.Begin()->Scan({.begin = "a"}, client.In(seconds(2))).status().ToString() == "OK");
  });
}

/// Prewrites as a client that dies before its commit: its fiber ends as soon as locks are there.
void Die(const Client& client, const TransactionOptions& options) {
  const auto txn = client.Begin(options);
  for (const char* key : {"a", "z"}) CHECK(txn->Put(key, "dead", client.In(seconds(5))).ok());
  Task dying = client.runtime.domain.Spawn("dying", [&] { txn->Commit(client.In(seconds(5))).status().IgnoreError(); });
  while (client.cluster.rows.locks() < 2) client.runtime.scheduler.SleepFor(microseconds(10));
  dying.Reset();
  if (txn->open()) txn->Abandon();
}

TEST_CASE("Transaction: what a dead client left in the way is rolled back, or committed if all of it was locked") {
  for (const bool async : {false, true}) {
    FakeCluster cluster;
    cluster.Split("m");
    Run(cluster, [async](const Client& client) {
      CHECK(client.Put("a", "old").ok());
      Die(client, {.async_commit = async});
      CHECK(client.Get("a") == (async ? "dead" : "old"));
      CHECK(client.Get("z") == (async ? "dead" : "(absent)"));
      CHECK(client.Put("z", "new").ok());
      CHECK(client.txns.Settle(client.In(seconds(5))));
      CHECK(client.cluster.rows.locks() == 0);
    });
  }
}

TEST_CASE("Transaction: a commit ends at once when the store has forgotten its transaction") {
  struct Case {
    StoreMethod method;
    TransactionOptions options;
    StatusCode code;
  };
  const TransactionOptions two_phases{.async_commit = false, .one_phase = false};
  for (const Case& each : {Case{StoreMethod::kKvPrewrite, {}, StatusCode::kUnknownOutcome},
                           Case{StoreMethod::kKvPrewrite, {.one_phase = false}, StatusCode::kUnknownOutcome},
                           Case{StoreMethod::kKvPrewrite, two_phases, StatusCode::kConflict},
                           Case{StoreMethod::kKvCommit, two_phases, StatusCode::kUnknownOutcome}}) {
    FakeCluster cluster;
    cluster.forgotten = {each.method, StoreMethod::kKvCheckTxnStatus, StoreMethod::kKvBatchRollback};
    Run(cluster, [&each](const Client& client) {
      const auto txn = client.Begin(each.options);
      CHECK(txn->Put("a", "1", client.In(seconds(5))).ok());
      CHECK(txn->Commit(client.In(seconds(5))).code() == each.code);
      CHECK((txn->failure() == TransactionFailure::kRolledBack) == (each.code == StatusCode::kConflict));
    });
    CHECK(cluster.requests[each.method] == 1);
    CHECK(cluster.requests[StoreMethod::kKvCheckTxnStatus] + cluster.requests[StoreMethod::kKvBatchRollback] == 1);
  }
}

TEST_CASE("Transaction: a forgotten transaction has nothing to roll back, and nobody can tell its outcome") {
  FakeCluster cluster;
  cluster.forgotten = {StoreMethod::kKvBatchRollback, StoreMethod::kKvCheckSecondaryLocks};
  Run(cluster, [](const Client& client) {
    const auto txn = client.Begin({.pessimistic = true});
    CHECK(txn->Put("a", "1", client.In(seconds(5))).ok());
    CHECK(txn->Rollback(client.In(seconds(5))).ToString() == "OK");
    CHECK(client.txns.Settle(txn->start(), "a", client.In(seconds(5))).code() == StatusCode::kUnknownOutcome);
  });
  for (const StoreMethod method : cluster.forgotten) CHECK(cluster.requests[method] == 1);
}

TEST_CASE("Transaction: readers and writers go on if the lock in their way has been collected since they saw it") {
  for (const bool writes : {false, true}) {
    FakeCluster cluster;
    cluster.Split("m");
    Run(cluster, [writes](const Client& client) {
      Die(client, {.async_commit = false});
      client.cluster.forgotten = {StoreMethod::kKvCheckTxnStatus};
      client.cluster.before_request = [&](StoreMethod method) {
        if (method == StoreMethod::kKvCheckTxnStatus) client.cluster.rows = {};
      };
      CHECK((writes ? client.Put("z", "new").ok() : client.Get("z") == "(absent)"));
      CHECK(client.cluster.requests[StoreMethod::kKvCheckTxnStatus] == 1);
    });
  }
}

/// Locks `key` behind the client's back, for a transaction whose time is up at once. With `least_commit` it is an
/// async commit of "a" and "z".
void PrewriteDirectly(FakeCluster& cluster, uint64_t start, const Bytes& key, uint64_t least_commit = 0) {
  kvrpcpb::PrewriteRequest request;
  request.set_start_version(start);
  request.set_primary_lock("a");
  request.set_lock_ttl(1);
  request.set_min_commit_ts(least_commit);
  request.set_use_async_commit(least_commit != 0);
  request.add_secondaries("z");
  kvrpcpb::Mutation& mutation = *request.add_mutations();
  mutation.set_key(key);
  mutation.set_value("direct");
  kvrpcpb::PrewriteResponse response;
  cluster.rows.Prewrite(request, response);
  REQUIRE(response.errors().empty());
}

TEST_CASE("Transaction: a dead client's async commit ends at the greatest timestamp that its keys ask for") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    const uint64_t start = client.Begin()->start().value();
    PrewriteDirectly(client.cluster, start, "a", start + 1);
    PrewriteDirectly(client.cluster, start, "z", start + 100);
    client.runtime.scheduler.SleepFor(milliseconds(10));
    CHECK(client.Get("a") == "direct");
    CHECK(client.cluster.rows.rows().at("a").versions.begin()->first == start + 100);
  });
}

TEST_CASE("Transaction: whoever has removed an expired pessimistic lock still sees that transaction's later commit") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    const uint64_t start = client.Begin()->start().value();
    kvrpcpb::PessimisticLockRequest lock;
    lock.set_start_version(start);
    lock.set_for_update_ts(start);
    lock.set_primary_lock("m");
    lock.add_mutations()->set_key("m");
    kvrpcpb::PessimisticLockResponse locked;
    client.cluster.rows.PessimisticLock(lock, locked);
    REQUIRE(client.Put("m", "other").ok());

    // It goes on with another primary, and dies after it has committed that.
    for (const char* key : {"a", "z"}) PrewriteDirectly(client.cluster, start, key);
    kvrpcpb::CommitRequest commit;
    commit.set_start_version(start);
    commit.set_commit_version(client.Begin()->start().value());
    commit.add_keys("a");
    kvrpcpb::CommitResponse committed;
    client.cluster.rows.Commit(commit, committed);
    REQUIRE_FALSE(committed.has_error());
    CHECK(client.Get("z") == "direct");
  });
}

TEST_CASE("Transaction: a commit whose answer was lost stays unknown when its later attempts reach no store") {
  constexpr StoreId kDriver{3};
  FakeCluster cluster;
  cluster.rows.falls_back = true;
  cluster.lost_answers[StoreMethod::kKvCommit] = 1;
  sim::World world({.choices = {.buggify_active = 0}});
  for (const StoreId store : {kStore, kDriver}) {
    world.AddNode(NodeIdOf(store), [&](Runtime& r) { return std::make_unique<FakeStore>(r, cluster); },
                  {.has_engine = false});
  }
  bool done = false;
  const auto body = [](const Client& client) { CHECK(client.Put("a", "1").code() == StatusCode::kUnknownOutcome); };
  world.AddNode(NodeId(kClient),
                [&](Runtime& r) { return std::make_unique<ClientNode>(r, cluster, body, done, kDriver); },
                {.has_engine = false});
  world.BootAll();
  world.RunUntil([&] { return cluster.requests[StoreMethod::kKvCommit] > 0; }, seconds(5));
  world.Crash(NodeIdOf(kStore), sim::CrashKind::kProcessKill);
  world.RunFor(seconds(30));
  CHECK(done);
  CHECK(cluster.rows.rows().at("a").versions.size() == 1);
}

TEST_CASE("Transaction: the locks of one dead client cost as much as one lock") {
  for (const bool pessimistic : {false, true}) {
    FakeCluster cluster;
    Run(cluster, [pessimistic](const Client& client) {
      const std::vector<Bytes> keys = {"a", "b", "c", "d", "e", "f", "g"};
      const auto dead = client.Begin({.pessimistic = true});
      CHECK(dead->LockKeys(keys, client.In(seconds(5))).ok());
      dead->Abandon();
      client.runtime.scheduler.SleepFor(seconds(4));
      client.cluster.requests.clear();
      const auto next = client.Begin({.pessimistic = pessimistic});
      CHECK(next->LockKeys(keys, client.In(seconds(5))).ok());
      CHECK(next->Commit(client.In(seconds(5))).ok());
      CHECK(client.cluster.requests[StoreMethod::kKvCheckTxnStatus] == 1);
      CHECK(client.cluster.requests[StoreMethod::kKvPessimisticRollback] == 1);
    });
  }
}

TEST_CASE("Transaction: the locks of a large transaction are resolved once, however many keys or readers meet them") {
  constexpr size_t kKeys = 100;
  for (const bool writes : {false, true}) {
    CAPTURE(writes);
    FakeCluster cluster;
    kvrpcpb::PrewriteRequest dead;
    dead.set_primary_lock("0");
    dead.set_txn_size(kKeys);
    for (size_t i = 0; i < kKeys; ++i) dead.add_mutations()->set_key(std::to_string(i));
    Run(cluster, [&](const Client& client) {
      dead.set_start_version(client.Begin()->start().value());
      kvrpcpb::PrewriteResponse unused;
      cluster.rows.Prewrite(dead, unused);
      REQUIRE(cluster.rows.locks() == kKeys);
      if (writes) {
        const auto writer = client.Begin();
        for (size_t i = 0; i < kKeys; ++i) CHECK(writer->Put(std::to_string(i), "v", client.In(seconds(5))).ok());
        CHECK(writer->Commit(client.In(seconds(5))).ok());
      } else {
        // The first resolution is still under way when the last reader learns the outcome.
        cluster.lost_answers[StoreMethod::kKvResolveLock] = 1;
        TaskGroup readers(client.runtime.domain, "readers", kKeys);
        for (size_t i = 0; i < kKeys; ++i) {
          readers.Spawn({"reader", i}, [&client, i] { CHECK(client.Get(std::to_string(i)) == "(absent)"); });
        }
        readers.JoinAll();
      }
      CHECK(client.txns.Settle(client.In(seconds(5))));
      CHECK(cluster.rows.locks() == 0);
      CHECK(cluster.requests[StoreMethod::kKvResolveLock] == (writes ? 1 : 2));
    });
  }
}

TEST_CASE("Transaction: who gives up says which lock was in the way") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    const auto holder = client.Begin({.pessimistic = true});
    CHECK(holder->LockKeys({"a"}, client.In(seconds(5))).ok());
    const auto waiter = client.Begin({.pessimistic = true});
    const Status status = waiter->LockKeys({"a"}, client.In(seconds(5)));
    CHECK(status.ToString() == "TIMEOUT: key a stayed locked by transaction " + ToString(holder->start()));
  });
}

TEST_CASE("Transaction: who gives up at a lock learns that a late copy of its prewrite got through") {
  for (const bool one_phase : {true, false}) {
    FakeCluster cluster;
    Run(cluster, [one_phase](const Client& client) {
      const auto holder = client.Begin({.pessimistic = true});
      CHECK(holder->LockKeys({"a"}, client.In(seconds(5))).ok());
      const auto txn = client.Begin();
      CHECK(txn->Put("a", "1", client.In(seconds(5))).ok());
      bool copied = false;
      client.cluster.before_request = [&](StoreMethod method) {
        if (method != StoreMethod::kKvCheckSecondaryLocks || std::exchange(copied, true)) return;
        kvrpcpb::BatchRollbackRequest rollback;
        rollback.set_start_version(holder->start().value());
        rollback.add_keys("a");
        kvrpcpb::BatchRollbackResponse rolled_back;
        client.cluster.rows.BatchRollback(rollback, rolled_back);
        kvrpcpb::PrewriteRequest copy;
        kvrpcpb::Mutation& put = *copy.add_mutations();
        put.set_key("a");
        put.set_value("1");
        copy.set_primary_lock("a");
        copy.set_start_version(txn->start().value());
        copy.set_min_commit_ts(txn->start().value() + 1);
        copy.set_lock_ttl(10'000);
        copy.set_use_async_commit(true);
        copy.set_try_one_pc(one_phase);
        kvrpcpb::PrewriteResponse prewritten;
        client.cluster.rows.Prewrite(copy, prewritten);
      };
      CHECK(txn->Commit(client.In(seconds(1))).status().ToString() == Status::Ok().ToString());
      client.cluster.before_request = {};
      CHECK(copied);
      CHECK(client.Get("a") == "1");
    });
  }
}

TEST_CASE("Transaction: pessimistic ones wait for each other, and read what the other has written") {
  FakeCluster cluster;
  cluster.Split("m");
  Run(cluster, [](const Client& client) {
    CHECK(client.Put("n", "0").ok());
    std::vector<Task> adders;
    for (uint64_t i = 0; i < 5; ++i) {
      adders.push_back(client.runtime.domain.Spawn({"adder", i}, [&client] {
        const Deadline deadline = client.In(seconds(30));
        const auto txn = client.Begin({.pessimistic = true});
        REQUIRE(txn->LockKeys({"a", "n"}, deadline).ok());
        const int value = std::stoi(**txn->Get("n", deadline));
        client.runtime.scheduler.SleepFor(seconds(4));  // Longer than locks live that nobody keeps alive.
        REQUIRE(txn->Put("n", std::to_string(value + 1), deadline).ok());
        CHECK(txn->Commit(deadline).status().ToString() == "OK");
      }));
    }
    for (Task& adder : adders) adder.Join();
    CHECK(client.Get("n") == "5");
  });
}

TEST_CASE("Transaction: an insert finds out whether the key is there, at once or at the commit") {
  FakeCluster cluster;
  Run(cluster, [](const Client& client) {
    const Deadline deadline = client.In(seconds(20));
    CHECK(client.Put("a", "1").ok());
    const auto patient = client.Begin({.pessimistic = true});
    CHECK(patient->Insert("a", "2", deadline).code() == StatusCode::kAlreadyExists);
    CHECK(patient->Insert("b", "2", deadline).ok());
    CHECK(patient->Commit(deadline).ok());
    const auto late = client.Begin();
    CHECK(late->Insert("b", "3", deadline).ok());
    CHECK(late->Erase("b", deadline).ok());  // Which does not make it right.
    CHECK(late->Put("c", "3", deadline).ok());
    CHECK(late->Commit(deadline).code() == StatusCode::kAlreadyExists);
    CHECK(client.Get("b") == "2");
    CHECK(client.Get("c") == "(absent)");
  });
}

TEST_CASE("Transaction: scans see its own writes, both ways, page by page, and savepoints take them back") {
  FakeCluster cluster;
  cluster.Split("k3");
  cluster.Split("k6");
  Run(cluster, [](const Client& client) {
    for (const char* key : {"k1", "k3", "k5", "k7"}) CHECK(client.Put(key, "old").ok());
    const auto txn = client.Begin();
    const Deadline deadline = client.In(seconds(20));
    const auto keys = [&](const TxnRange& range) {
      std::string all;
      const Result<std::vector<KeyValue>> pairs = txn->Scan(range, deadline);
      REQUIRE(pairs.ok());
      for (const KeyValue& pair : *pairs) all += pair.key + " ";
      return all;
    };
    CHECK(txn->Put("k2", "new", deadline).ok());
    const WriteBuffer::Savepoint savepoint = txn->Save();
    CHECK(txn->Erase("k3", deadline).ok());
    CHECK(txn->Erase("k7", deadline).ok());
    CHECK(keys({}) == "k1 k2 k5 ");
    CHECK(keys({.limit = 2, .reverse = true}) == "k5 k2 ");
    CHECK(keys({.begin = "k2", .end = "k5", .reverse = true}) == "k2 ");
    txn->ReturnTo(savepoint);
    CHECK(keys({.begin = "k2", .limit = 3}) == "k2 k3 k5 ");
  });
}

TEST_CASE("Transaction: a conflict in one region is reported as such while another region waits for a lock") {
  FakeCluster cluster;
  cluster.Split("m");
  Run(cluster, [](const Client& client) {
    const Deadline deadline = client.In(seconds(5));
    const auto holder = client.Begin({.pessimistic = true});
    REQUIRE(holder->Put("a", "held", deadline).ok());
    const auto txn = client.Begin();
    for (const char* key : {"a", "z"}) REQUIRE(txn->Put(key, "late", deadline).ok());
    REQUIRE(client.Put("z", "first").ok());
    CHECK(txn->Commit(deadline).code() == StatusCode::kConflict);
    CHECK(txn->failure() == TransactionFailure::kConflict);
  });
}

}  // namespace
}  // namespace orrery
