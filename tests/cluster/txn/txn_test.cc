#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/service.h"
#include "api/txn_driver_api.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "tests/cluster/cluster_fixture.h"

// Stories about transactions, told in the messages that clients send.

namespace orrery {
namespace {

constexpr RegionId kRegion = kFirstTransactionalRegion;

/// A client that knows nothing but messages. Sends each request to whoever leads, until somebody serves it.
class Teller {
 public:
  Teller(Cluster& cluster, AdminClient& admin)
      : runtime_(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1))),
        rpc_(admin.rpc()),
        pd_(runtime_, rpc_, {StoreId(1), StoreId(2), StoreId(3)}) {}

  uint64_t Now() { return pd_.GetTimestamp(In(seconds(30)))->value(); }

  template <class Response, class Request>
  Response Ask(StoreMethod method, Request request) {
    request.mutable_context()->set_region_id(kRegion.value());
    for (int i = 0; i < 2000; ++i) {
      Response response;
      const Result<Bytes> answer =
          rpc_.Call(Endpoint{NodeIdOf(leader_)}, method, request.SerializeAsString(), In(seconds(5)));
      if (answer.ok() && response.ParseFromString(*answer) && !response.has_region_error()) return response;
      leader_ = StoreId(leader_.value() % 3 + 1);
      runtime_.scheduler.SleepFor(milliseconds(10));
    }
    FAIL("nobody serves the request");
    return Response();
  }

  /// Asks whoever served the last request.
  template <class Response, class Request>
  Response AskOnce(StoreMethod method, Request request) {
    request.mutable_context()->set_region_id(kRegion.value());
    const Result<Bytes> answer =
        rpc_.Call(Endpoint{NodeIdOf(leader_)}, method, request.SerializeAsString(), In(seconds(5)));
    Response response;
    REQUIRE(answer.ok());
    REQUIRE(response.ParseFromString(*answer));
    return response;
  }

  /// Asks one store, whatever its replica is.
  kvrpcpb::GetResponse GetFrom(StoreId store, const Bytes& key, uint64_t version) {
    kvrpcpb::GetRequest request;
    request.mutable_context()->set_region_id(kRegion.value());
    request.mutable_context()->set_replica_read(true);
    request.set_key(key);
    request.set_version(version);
    kvrpcpb::GetResponse response;
    const Result<Bytes> answer =
        rpc_.Call(Endpoint{NodeIdOf(store)}, StoreMethod::kKvGet, request.SerializeAsString(), In(seconds(5)));
    REQUIRE(answer.ok());
    REQUIRE(response.ParseFromString(*answer));
    return response;
  }

  kvrpcpb::GetResponse Get(const Bytes& key, uint64_t version) {
    kvrpcpb::GetRequest request;
    request.set_key(key);
    request.set_version(version);
    return Ask<kvrpcpb::GetResponse>(StoreMethod::kKvGet, request);
  }

  /// A prewrite of puts; the first key is the primary.
  static kvrpcpb::PrewriteRequest Puts(uint64_t start, const std::map<Bytes, Bytes>& puts) {
    kvrpcpb::PrewriteRequest request;
    for (const auto& [key, value] : puts) {
      kvrpcpb::Mutation& mutation = *request.add_mutations();
      mutation.set_op(kvrpcpb::Op::Put);
      mutation.set_key(key);
      mutation.set_value(value);
    }
    request.set_primary_lock(puts.begin()->first);
    request.set_start_version(start);
    request.set_lock_ttl(3000);
    request.set_txn_size(puts.size());
    request.set_min_commit_ts(start + 1);
    return request;
  }
  kvrpcpb::PrewriteResponse Prewrite(const kvrpcpb::PrewriteRequest& request) {
    return Ask<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, request);
  }
  kvrpcpb::CommitResponse Commit(uint64_t start, uint64_t commit, const std::vector<Bytes>& keys) {
    kvrpcpb::CommitRequest request;
    request.set_start_version(start);
    request.set_commit_version(commit);
    for (const Bytes& key : keys) request.add_keys(key);
    return Ask<kvrpcpb::CommitResponse>(StoreMethod::kKvCommit, request);
  }

  kvrpcpb::PrewriteResponse PrewriteAsync(uint64_t start, const std::map<Bytes, Bytes>& puts) {
    kvrpcpb::PrewriteRequest request = Puts(start, puts);
    request.set_use_async_commit(true);
    for (auto put = std::next(puts.begin()); put != puts.end(); ++put) request.add_secondaries(put->first);
    return Prewrite(request);
  }
  /// Puts and commits; the commit timestamp.
  uint64_t Put(const std::map<Bytes, Bytes>& puts) {
    kvrpcpb::PrewriteRequest request = Puts(Now(), puts);
    request.set_try_one_pc(true);
    const uint64_t commit = Prewrite(request).one_pc_commit_ts();
    CHECK(commit > request.start_version());
    return commit;
  }
  kvrpcpb::PessimisticLockResponse Lock(uint64_t start, const Bytes& key, int64_t timeout_ms = -1) {
    return Lock(start, std::vector<Bytes>{key}, timeout_ms);
  }
  kvrpcpb::PessimisticLockResponse Lock(uint64_t start, const std::vector<Bytes>& keys, int64_t timeout_ms) {
    kvrpcpb::PessimisticLockRequest request;
    for (const Bytes& key : keys) {
      kvrpcpb::Mutation& mutation = *request.add_mutations();
      mutation.set_op(kvrpcpb::Op::PessimisticLock);
      mutation.set_key(key);
    }
    request.set_primary_lock(keys.front());
    request.set_start_version(start);
    request.set_for_update_ts(Now());
    request.set_lock_ttl(3000);
    request.set_wait_timeout(timeout_ms);
    request.mutable_context()->set_resource_group_tag("for " + keys.front());
    request.set_return_values(true);
    return Ask<kvrpcpb::PessimisticLockResponse>(StoreMethod::kKvPessimisticLock, request);
  }
  void Unlock(uint64_t start, const Bytes& key) {
    kvrpcpb::PessimisticRollbackRequest request;
    request.set_start_version(start);
    request.set_for_update_ts(Now());
    request.add_keys(key);
    Ask<kvrpcpb::PessimisticRollbackResponse>(StoreMethod::kKvPessimisticRollback, request);
  }
  kvrpcpb::CheckTxnStatusResponse Status(const Bytes& primary, uint64_t start, uint64_t now) {
    kvrpcpb::CheckTxnStatusRequest request;
    request.set_primary_key(primary);
    request.set_lock_ts(start);
    request.set_current_ts(now);
    request.set_rollback_if_not_exist(true);
    return Ask<kvrpcpb::CheckTxnStatusResponse>(StoreMethod::kKvCheckTxnStatus, request);
  }
  /// "a=1 b=2", and "c!" for a key that is locked.
  std::string Scan(uint64_t version, bool reverse) {
    kvrpcpb::ScanRequest request;
    request.set_version(version);
    request.set_limit(100);
    request.set_reverse(reverse);
    std::string text;
    const auto answer = Ask<kvrpcpb::ScanResponse>(StoreMethod::kKvScan, request);
    for (const kvrpcpb::KvPair& pair : answer.pairs()) {
      text += (text.empty() ? "" : " ") + pair.key() + (pair.has_error() ? "!" : "=" + pair.value());
    }
    return text;
  }
  /// The commit timestamps of all records of a key.
  std::vector<uint64_t> Versions(const Bytes& key) {
    kvrpcpb::MvccGetByKeyRequest request;
    request.set_key(key);
    const auto answer = Ask<kvrpcpb::MvccGetByKeyResponse>(StoreMethod::kMvccGetByKey, request);
    std::vector<uint64_t> commits;
    for (const kvrpcpb::MvccWrite& write : answer.info().writes()) commits.push_back(write.commit_ts());
    return commits;
  }
  PdClient& pd() { return pd_; }
  void Sleep(Duration span) { runtime_.scheduler.SleepFor(span); }

 private:
  Deadline In(Duration span) { return Deadline::After(runtime_.clock.Now(), span); }

  Runtime& runtime_;
  RpcClient& rpc_;
  PdClient pd_;
  StoreId leader_{1};
};

/// A cluster with a placement driver, and a story of one client that ends within the time.
struct Story {
  explicit Story(const std::function<void(Teller&)>& story, Duration versions_kept = minutes(10))
      : cluster({.placement = true, .versions_kept = versions_kept}) {
    REQUIRE(cluster.Initialise().ok());
    CHECK(cluster.Run(
        [&](KvClient&, AdminClient& admin) {
          Teller client(cluster, admin);
          story(client);
        },
        seconds(300)));
    CHECK(cluster.watch().violations().empty());
  }
  Cluster cluster;
};

TEST_CASE("Transactions: what is committed is read from its timestamp on, and nothing before") {
  Story([](Teller& client) {
    const uint64_t before = client.Now();
    const uint64_t start = client.Now();
    const kvrpcpb::PrewriteResponse prewritten =
        client.Prewrite(Teller::Puts(start, {{"a", "1"}, {"b", Bytes(1000, 'x')}}));
    REQUIRE(prewritten.errors().empty());
    CHECK(prewritten.min_commit_ts() == 0);
    CHECK(client.Get("a", before).not_found());
    const kvrpcpb::GetResponse locked = client.Get("b", client.Now());
    REQUIRE(locked.error().has_locked());
    CHECK(locked.error().locked().primary_lock() == "a");
    CHECK(locked.error().locked().lock_version() == start);

    const uint64_t commit = client.Now();
    CHECK(client.Commit(start, commit, {"a", "b"}).commit_version() == commit);
    CHECK(client.Commit(start, client.Now(), {"a"}).commit_version() == commit);
    CHECK(client.Get("a", commit).value() == "1");
    CHECK(client.Get("b", client.Now()).value() == Bytes(1000, 'x'));
    CHECK(client.Get("a", commit - 1).not_found());
  });
}

TEST_CASE("Transactions: async commit chooses a timestamp that no read has passed") {
  Story([](Teller& client) {
    client.Sleep(seconds(1));  // The leader has to learn of earlier reads.
    const uint64_t start = client.Now();
    const uint64_t reader = client.Now();
    CHECK(client.Get("b", reader).not_found());
    const kvrpcpb::PrewriteResponse answer = client.PrewriteAsync(start, {{"a", "1"}, {"b", "2"}});
    CHECK(answer.min_commit_ts() > reader);
    // A repeat gets the same answer, whoever has read meanwhile.
    CHECK(client.Get("c", client.Now()).not_found());
    CHECK(client.PrewriteAsync(start, {{"a", "1"}, {"b", "2"}}).min_commit_ts() == answer.min_commit_ts());

    const kvrpcpb::CheckTxnStatusResponse status = client.Status("a", start, client.Now());
    CHECK(status.lock_ttl() > 0);
    CHECK(status.lock_info().use_async_commit());
    REQUIRE(status.lock_info().secondaries_size() == 1);
    kvrpcpb::CheckSecondaryLocksRequest secondaries;
    secondaries.add_keys("b");
    secondaries.set_start_version(start);
    const auto locks =
        client.Ask<kvrpcpb::CheckSecondaryLocksResponse>(StoreMethod::kKvCheckSecondaryLocks, secondaries);
    REQUIRE(locks.locks_size() == 1);
    CHECK(locks.locks(0).min_commit_ts() == answer.min_commit_ts());

    kvrpcpb::ResolveLockRequest resolve;
    resolve.set_start_version(start);
    resolve.set_commit_version(answer.min_commit_ts());
    CHECK_FALSE(client.Ask<kvrpcpb::ResolveLockResponse>(StoreMethod::kKvResolveLock, resolve).has_error());
    CHECK(client.Get("b", reader).not_found());
    CHECK(client.Scan(client.Now(), false) == "a=1 b=2");
    CHECK(client.PrewriteAsync(start, {{"a", "1"}, {"b", "2"}}).min_commit_ts() == answer.min_commit_ts());
  });
}

TEST_CASE("Transactions: scans in both directions show each version in its time, and the locks in their way") {
  Story([](Teller& client) {
    client.Sleep(seconds(1));
    const uint64_t first = client.Put({{"a", "1"}, {"b", "1"}, {"c", "1"}});
    for (int i = 0; i < 40; ++i) client.Put({{"b", std::to_string(i)}});
    const uint64_t later = client.Now();
    CHECK(client.Scan(first, false) == "a=1 b=1 c=1");
    CHECK(client.Scan(first, true) == "c=1 b=1 a=1");
    CHECK(client.Scan(later, false) == "a=1 b=39 c=1");
    CHECK(client.Scan(later, true) == "c=1 b=39 a=1");
    CHECK(client.Scan(first - 1, false).empty());
    REQUIRE(client.Prewrite(Teller::Puts(client.Now(), {{"a0", "2"}, {"c", "2"}})).errors().empty());
    CHECK(client.Scan(client.Now(), false) == "a=1 a0! b=39 c!");
    CHECK(client.Scan(client.Now(), true) == "c! b=39 a0! a=1");
    CHECK(client.Scan(later, false) == "a=1 b=39 c=1");
  });
}

TEST_CASE("Transactions: one whose client is gone is rolled back, and its late requests are refused") {
  Story([](Teller& client) {
    const uint64_t start = client.Now();
    const kvrpcpb::PrewriteRequest prewrite = Teller::Puts(start, {{"a", "1"}});
    REQUIRE(client.Prewrite(prewrite).errors().empty());
    CHECK(client.Status("a", start, client.Now()).lock_ttl() == 3000);
    client.Sleep(seconds(4));
    CHECK(client.Status("a", start, client.Now()).action() == kvrpcpb::Action::TTLExpireRollback);
    CHECK(client.Get("a", client.Now()).not_found());
    const kvrpcpb::PrewriteResponse late = client.Prewrite(prewrite);
    REQUIRE(late.errors_size() == 1);
    CHECK(late.errors(0).conflict().reason() == kvrpcpb::WriteConflict::SelfRolledBack);
    CHECK(client.Commit(start, client.Now(), {"a"}).error().has_txn_lock_not_found());

    const uint64_t unknown = client.Now();
    CHECK(client.Status("b", unknown, client.Now()).action() == kvrpcpb::Action::LockNotExistRollback);
    CHECK(client.Prewrite(Teller::Puts(unknown, {{"b", "1"}})).errors_size() == 1);
  });
}

TEST_CASE("Transactions: whoever waits for a lock gets it when it is free, with the value of then") {
  Cluster cluster({.placement = true});
  REQUIRE(cluster.Initialise().ok());
  std::string order;
  bool locked = false;
  const auto first = [&](KvClient&, AdminClient& admin) {
    Teller client(cluster, admin);
    client.Sleep(seconds(1));
    client.Put({{"a", "1"}});
    const uint64_t start = client.Now();
    CHECK(client.Lock(start, "a").values(0) == "1");
    CHECK(client.Lock(client.Now(), "a").errors(0).has_locked());
    locked = true;
    client.Sleep(milliseconds(500));
    order += "unlocks ";
    client.Unlock(start, "a");
  };
  const auto second = [&](KvClient&, AdminClient& admin) {
    Teller client(cluster, admin);
    while (!locked) client.Sleep(milliseconds(10));
    const kvrpcpb::PessimisticLockResponse answer = client.Lock(client.Now(), "a", 900);
    order += "locks";
    REQUIRE(answer.errors().empty());
    CHECK(answer.values(0) == "1");
  };
  CHECK(cluster.RunAll({first, second}));
  CHECK(order == "unlocks locks");
}

TEST_CASE("Transactions: a dead client's pessimistic locks in a region go at once") {
  Story([](Teller& client) {
    const uint64_t dead = client.Now();
    CHECK(client.Lock(dead, {"a", "b", "c"}, -1).errors().empty());
    const uint64_t other = client.Now();
    CHECK(client.Lock(other, "d").errors().empty());
    const uint64_t start = client.Now();
    CHECK(client.Lock(start, {"a", "b", "c", "d"}, -1).errors(0).locked().lock_version() == dead);
    kvrpcpb::PessimisticRollbackRequest all;
    all.set_start_version(dead);
    all.set_for_update_ts(client.Now());
    CHECK(client.Ask<kvrpcpb::PessimisticRollbackResponse>(StoreMethod::kKvPessimisticRollback, all).errors().empty());
    const kvrpcpb::PessimisticLockResponse left = client.Lock(start, {"a", "b", "c", "d"}, -1);
    REQUIRE(left.errors_size() == 1);
    CHECK(left.errors(0).locked().lock_version() == other);
  });
}

TEST_CASE("Transactions: of two that wait for each other one is told") {
  Cluster cluster({.placement = true});
  REQUIRE(cluster.Initialise().ok());
  size_t deadlocks = 0;
  size_t ready = 0;
  const auto locks = [&](const Bytes& mine, const Bytes& other) {
    return [&, mine, other](KvClient&, AdminClient& admin) {
      Teller client(cluster, admin);
      const uint64_t start = client.Now();
      REQUIRE(client.Lock(start, mine).errors().empty());
      for (++ready; ready < 2;) client.Sleep(milliseconds(1));
      const kvrpcpb::PessimisticLockResponse answer = client.Lock(start, other, 900);
      if (!answer.errors().empty() && answer.errors(0).has_deadlock()) {
        ++deadlocks;
        CHECK(answer.errors(0).deadlock().wait_chain_size() == 2);
        for (const auto& wait : answer.errors(0).deadlock().wait_chain()) {
          CHECK(wait.resource_group_tag() == "for " + wait.key());
        }
      }
      client.Unlock(start, mine);
    };
  };
  CHECK(cluster.RunAll({locks("a", "b"), locks("b", "a")}));
  CHECK(deadlocks == 1);
}

TEST_CASE("Transactions: a destroyed range is empty on every store") {
  Story([](Teller& client) {
    client.Sleep(seconds(1));
    for (int i = 0; i < 30; ++i) client.Put({{"a", "1"}, {"b" + std::to_string(i), Bytes(i * 20, 'x')}, {"c", "1"}});
    kvrpcpb::UnsafeDestroyRangeRequest request;
    request.set_start_key("b");
    request.set_end_key("c");
    client.Ask<kvrpcpb::UnsafeDestroyRangeResponse>(StoreMethod::kUnsafeDestroyRange, request);
    CHECK(client.Scan(client.Now(), false) == "a=1 c=1");
    kvrpcpb::DeleteRangeRequest rest;
    client.Ask<kvrpcpb::DeleteRangeResponse>(StoreMethod::kKvDeleteRange, rest);
    CHECK(client.Scan(client.Now(), true).empty());
  });
}

TEST_CASE("Transactions: a read a moment ahead of the time hides no acknowledged commit from later readers") {
  Story([](Teller& client) {
    client.Put({{"a", "old"}});
    for (const uint64_t ahead_ms : {20, 300, 1500}) {
      CHECK_FALSE(client.Get("b", client.Now() + (ahead_ms << 18)).has_error());
      client.Put({{"a", std::to_string(ahead_ms)}});
      CHECK(client.Get("a", client.Now()).value() == std::to_string(ahead_ms));
    }
    CHECK_FALSE(client.Get("b", client.Now() + (300 << 18)).has_error());
    const uint64_t commit = client.PrewriteAsync(client.Now(), {{"c", "1"}}).min_commit_ts();
    CHECK(commit <= client.Now());
  });
}

TEST_CASE("Transactions: senseless requests are refused with the reason, and leave nothing") {
  Story([](Teller& client) {
    const auto refused = [&](const kvrpcpb::PrewriteRequest& request) {
      const kvrpcpb::PrewriteResponse answer = client.Prewrite(request);
      REQUIRE(answer.errors_size() == 1);
      return answer.errors(0).abort();
    };
    const uint64_t future = client.Now() + (uint64_t{3600} * 1000 << 18);
    CHECK(refused(Teller::Puts(future, {{"a", "1"}})).find("not been given out") != std::string::npos);
    CHECK(refused(Teller::Puts(UINT64_MAX, {{"a", "1"}})).find("maximum") != std::string::npos);
    CHECK(refused(Teller::Puts(client.Now(), {{Bytes(10000, 'k'), "1"}})).find("10000") != std::string::npos);
    CHECK(client.Get("a", future).error().abort().find("not been given out") != std::string::npos);
    const uint64_t start = client.Now();
    CHECK(client.Commit(start, client.Now(), {"a"}).error().has_txn_lock_not_found());
    CHECK(client.Commit(start, start, {"a"}).error().abort().find("after the start") != std::string::npos);
    CHECK(client.Scan(client.Now(), false).empty());
  });
}

TEST_CASE("Transactions: a client hears of a conflict before it hears that it was mistaken about other keys") {
  Story([](Teller& client) {
    client.Put({{"a", "1"}});
    const uint64_t start = client.Now();
    kvrpcpb::PrewriteRequest request = Teller::Puts(start, {{"a", "2"}, {"b", "2"}});
    request.set_assertion_level(kvrpcpb::AssertionLevel::Strict);
    request.mutable_mutations(0)->set_assertion(kvrpcpb::Assertion::NotExist);
    CHECK(client.Prewrite(request).errors(0).has_assertion_failed());
    client.Put({{"b", "1"}});
    const kvrpcpb::PrewriteResponse answer = client.Prewrite(request);
    REQUIRE(answer.errors_size() == 1);
    CHECK(answer.errors(0).has_conflict());
  });
}

TEST_CASE("Transactions: a lock that is known to be committed tells the value, but not when it was committed") {
  Story([](Teller& client) {
    const uint64_t start = client.Now();
    REQUIRE(client.Prewrite(Teller::Puts(start, {{"a", "1"}, {"b", "2"}})).errors().empty());
    const uint64_t commit = client.Now();
    REQUIRE_FALSE(client.Commit(start, commit, {"a"}).has_error());
    kvrpcpb::BatchGetRequest request;
    request.mutable_context()->add_committed_locks(start);
    request.add_keys("b");
    request.set_version(client.Now());
    const auto read = [&] { return client.Ask<kvrpcpb::BatchGetResponse>(StoreMethod::kKvBatchGet, request).pairs(0); };
    CHECK(read().value() == "2");
    CHECK(read().commit_ts() == 0);
    request.set_need_commit_ts(true);
    CHECK(read().error().has_locked());
    REQUIRE_FALSE(client.Commit(start, commit, {"b"}).has_error());
    CHECK(read().commit_ts() == commit);
  });
}

TEST_CASE("Transactions: old versions go once nobody can need them, locks of the dead are resolved first") {
  Story(
      [](Teller& client) {
        client.Sleep(seconds(1));
        const uint64_t first = client.Put({{"a", "1"}, {"b", "1"}, {"c", Bytes(500, 'x')}});
        const uint64_t second = client.Put({{"a", "2"}, {"c", Bytes(500, 'y')}});
        const uint64_t start = client.Now();
        kvrpcpb::PrewriteRequest removal = Teller::Puts(start, {{"b", ""}});
        removal.mutable_mutations(0)->set_op(kvrpcpb::Op::Del);
        REQUIRE(client.Prewrite(removal).errors().empty());
        REQUIRE(client.Commit(start, client.Now(), {"b"}).commit_version() > 0);
        // Somebody dies after committing his primary.
        const uint64_t dead = client.Now();
        REQUIRE(client.Prewrite(Teller::Puts(dead, {{"d", "4"}, {"e", "5"}})).errors().empty());
        REQUIRE(client.Commit(dead, client.Now(), {"d"}).commit_version() > 0);

        for (int i = 0; i < 60 && client.Versions("a").size() > 1; ++i) client.Sleep(seconds(1));
        CHECK(client.Versions("a") == std::vector<uint64_t>{second});
        CHECK(client.Versions("b").empty());
        CHECK(client.Versions("c") == std::vector<uint64_t>{second});
        CHECK(client.Scan(client.Now(), false) == "a=2 c=" + Bytes(500, 'y') + " d=4 e=5");
        CHECK(client.Scan(client.Now(), true) == "e=5 d=4 c=" + Bytes(500, 'y') + " a=2");
        CHECK(client.Get("a", first).error().abort().find("too old") != std::string::npos);
        CHECK(client.Lock(start, "a").errors(0).conflict().reason() == kvrpcpb::WriteConflict::SelfRolledBack);
        // Clients that collect garbage themselves may be hours behind the cluster.
        kvrpcpb::ScanLockRequest old_locks;
        old_locks.set_max_version(first);
        CHECK(client.AskOnce<kvrpcpb::ScanLockResponse>(StoreMethod::kKvScanLock, old_locks).ShortDebugString() == "");
        // It may have been committed: nobody knows any more.
        const auto late =
            client.AskOnce<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, Teller::Puts(dead, {{"a", ""}}));
        CHECK(late.region_error().has_undetermined_result());
      },
      seconds(10));
}

TEST_CASE("Transactions: every replica answers reads as the leader does") {
  Story([](Teller& client) {
    client.Sleep(seconds(1));
    for (int i = 0; i < 20; ++i) {
      const std::string value = std::to_string(i);
      client.Put({{"a", value}});
      for (const uint64_t store : {1, 2, 3}) CHECK(client.GetFrom(StoreId(store), "a", client.Now()).value() == value);
    }
    REQUIRE(client.Prewrite(Teller::Puts(client.Now(), {{"a", "x"}})).errors().empty());
    for (const uint64_t store : {1, 2, 3}) {
      CHECK(client.GetFrom(StoreId(store), "a", client.Now()).error().has_locked());
    }
  });
}

TEST_CASE("Transactions: the placement driver finds circles over several stores") {
  Story([](Teller& client) {
    const auto wait = [&](uint64_t waiter, uint64_t holder, bool ends = false) {
      const WaitReport report{.wait = {.waiter = Timestamp(waiter), .holder = Timestamp(holder), .row_key = "k"},
                              .ends = ends,
                              .remaining_ms = 5000};
      const Result<Bytes> answer = client.pd().Ask(TxnDriverMethod::kWait, Encode(report), Deadline::Never());
      REQUIRE(answer.ok());
      return DecodeWaitCircle(*answer)->size();
    };
    CHECK(wait(1, 2) == 0);
    CHECK(wait(2, 3) == 0);
    CHECK(wait(3, 1) == 3);
    CHECK(wait(2, 3, true) == 0);
    CHECK(wait(3, 1) == 0);
  });
}

}  // namespace
}  // namespace orrery
