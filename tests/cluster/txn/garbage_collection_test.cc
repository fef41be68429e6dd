#include <doctest/doctest.h>

#include "api/pd/pd_admin_api.h"
#include "api/txn_driver_api.h"
#include "client/manual_transaction.h"
#include "pd/gc.h"
#include "server/health/diagnosis.h"
#include "server/store/txn/messages.h"
#include "tests/cluster/tikv/tikv_scene.h"

namespace orrery {
namespace {

constexpr Duration kGcRetention = seconds(10);
/// Enough for the safe point to pass the present, and for collection to follow.
constexpr Duration kGcCycle = seconds(60);
constexpr uint64_t kGcHourMs = 3'600'000;

/// The client of a simulated cluster.
struct GcClient {
  GcClient(Cluster& of, AdminClient& admin)
      : cluster(of),
        rpc(admin.rpc()),
        pd(runtime, admin.rpc(), stores),
        regions(runtime, admin.rpc(), {.stores = stores}) {}

  Deadline Soon() { return Deadline::After(cluster.Now(), seconds(30)); }
  Timestamp Now() { return pd.GetTimestamp(Soon()).value(); }
  uint64_t Ago(uint64_t ms) { return MakeTimestamp(PhysicalMs(Now()) - ms, 0).value(); }
  void Sleep(Duration span) { runtime.scheduler.SleepFor(span); }
  /// Its locks never expire.
  ManualTransaction Begin(uint32_t keyspace, const Bytes& primary) {
    return {.regions = regions, .keyspace = {keyspace}, .start = Now(), .primary = primary, .ttl_ms = UINT64_MAX};
  }
  void Prewrite(const ManualTransaction& txn, const std::vector<Bytes>& keys) {
    for (const Bytes& key : keys) REQUIRE(txn.Prewrite(key, "v", Soon()).status().ToString() == "OK");
  }
  void Commit(const ManualTransaction& txn) { REQUIRE(txn.Commit(txn.primary, Now(), Soon()).ok()); }
  void PutTwice(uint32_t keyspace, const Bytes& key) {
    for (int i = 0; i < 2; ++i) {
      const ManualTransaction txn = Begin(keyspace, key);
      Prewrite(txn, {key});
      Commit(txn);
    }
  }
  /// For each one-letter key, "L" if it is locked, else the number of its records.
  std::string State(uint32_t keyspace, const Bytes& keys) {
    std::string state;
    for (const char key : keys) {
      const kvrpcpb::MvccInfo info = Begin(keyspace, "").Inspect(Bytes(1, key), Soon()).value();
      state += info.has_lock() ? "L" : std::to_string(info.writes_size());
    }
    return state;
  }
  bool CanRead(Timestamp at) {
    kvrpcpb::GetRequest request;
    request.set_key("k");
    request.set_version(at.value());
    return !Begin(0, "").Send<kvrpcpb::GetResponse>(StoreMethod::kKvGet, "k", request, Soon())->has_error();
  }
  /// Rolls back what the transaction has locked in the region of its primary.
  void RollBack(const ManualTransaction& txn) {
    kvrpcpb::ResolveLockRequest request;
    request.set_start_version(txn.start.value());
    REQUIRE(!txn.Send<kvrpcpb::ResolveLockResponse>(StoreMethod::kKvResolveLock, txn.primary, request, Soon())
                 ->has_error());
  }
  GcOverview Overview() { return pd.Call<GcOverview>(PdAdminMethod::kGc, "", Soon()).value(); }
  std::vector<std::string> Blockers() {
    return pd.Call<Sentences>(TxnDriverMethod::kGcBlockers, "", Soon())->sentences;
  }

  template <class Response, class Request>
  Response AskTikvPd(const std::string& method, const Request& request) {
    return tikv_scene::Visitor(cluster, tikv_scene::LeaderOf(cluster, faults::kPdTxnPort))
        .Ask<Response>("/pdpb.PD/" + method, request);
  }
  uint64_t UpdateSafePoint(uint64_t target) {
    pdpb::UpdateGCSafePointRequest request;
    request.set_safe_point(target);
    return AskTikvPd<pdpb::UpdateGCSafePointResponse>("UpdateGCSafePoint", request).new_safe_point();
  }
  kvrpcpb::PrewriteResponse TikvPrewrite(kvrpcpb::PrewriteRequest request) {
    const auto found = AskTikvPd<pdpb::GetRegionResponse>("GetRegion", pdpb::GetRegionRequest());
    *request.mutable_context() = tikv_scene::ContextOf(found);
    return tikv_scene::Visitor(cluster, tikv_scene::DoorOf(cluster, found.leader().store_id()))
        .Ask<kvrpcpb::PrewriteResponse>("/tikvpb.Tikv/KvPrewrite", request);
  }

  Cluster& cluster;
  RpcClient& rpc;
  Runtime& runtime = cluster.world().RuntimeOf(tikv_scene::kClientNode);
  std::vector<StoreId> stores = {StoreId(1), StoreId(2), StoreId(3)};
  PdClient pd;
  RegionCaller regions;
};

struct GcCluster {
  explicit GcCluster(Duration retention = kGcRetention)
      : cluster({.placement = true, .status_pages = true, .tikv_doors = true, .versions_kept = retention}) {
    REQUIRE(cluster.Initialise().ok());
    Run([](GcClient& client) { client.Sleep(seconds(20)); });
  }
  void Run(const std::function<void(GcClient&)>& story) {
    const auto run = [&](KvClient&, AdminClient& admin) {
      GcClient client(cluster, admin);
      story(client);
    };
    REQUIRE(cluster.Run(run, minutes(10)));
    CHECK(cluster.world().exits().empty());
    CHECK(cluster.watch().violations().empty());
  }
  bool HasMetric(const std::string& line) {
    std::string pages;
    for (const uint64_t store : {1, 2, 3}) pages += cluster.Page(StoreId(store), "/metrics");
    return pages.find("\n" + line + "\n") != std::string::npos;
  }

  Cluster cluster;
};

TEST_CASE("Garbage collection: it goes on while a region splits every few seconds") {
  GcCluster test;
  const auto story = [&](KvClient&, AdminClient& admin) {
    GcClient client(test.cluster, admin);
    client.PutTwice(0, "a");
    for (int number = 100; number < 130; ++number) {
      const RegionId id(client.pd.GetIds(1, client.Soon()).value());
      const Bytes key = RowKey(KeyMode::kTransactional, Keyspace(), "z" + std::to_string(number));
      REQUIRE(admin.Split(key, id, client.Soon()).ok());
      client.Sleep(kGcCycle / 30);
    }
    CHECK(client.State(0, "a") == "1");
  };
  REQUIRE(test.cluster.Run(story, minutes(10)));
}

TEST_CASE("Garbage collection: locks of every kind end in every keyspace, whatever their TTL") {
  GcCluster().Run([](GcClient& client) {
    const std::vector<uint32_t> keyspaces = {0, 1, kKeyspaceMax - 1};
    for (const uint32_t keyspace : keyspaces) {
      client.Prewrite(client.Begin(keyspace, "a"), {"a", "b"});
      const ManualTransaction committed = client.Begin(keyspace, "c");
      client.Prewrite(committed, {"c", "d"});
      client.Commit(committed);
      ManualTransaction async = client.Begin(keyspace, "e");
      async.secondaries = {"f", "f"};
      client.Prewrite(async, {"e", "f"});
      ManualTransaction partial = client.Begin(keyspace, "g");
      partial.secondaries = {"h"};
      client.Prewrite(partial, {"g"});
      REQUIRE(client.Begin(keyspace, "absent").Lock("i", client.Soon()).ok());
      ManualTransaction cycle = client.Begin(keyspace, "j");
      client.Prewrite(cycle, {"k"});
      cycle.primary = "k";
      client.Prewrite(cycle, {"j"});
      client.PutTwice(keyspace, "l");
      CHECK(client.State(keyspace, "abcdefghijkl") == "LL1LLLL0LLL2");
    }
    client.Sleep(kGcCycle);
    for (const uint32_t keyspace : keyspaces) CHECK(client.State(keyspace, "abcdefghijkl") == "001111000001");
    CHECK(client.Blockers().empty());
  });
}

TEST_CASE("Garbage collection: transactions with one start timestamp in several keyspaces stay apart") {
  GcCluster().Run([](GcClient& client) {
    ManualTransaction txn = client.Begin(0, "a");
    for (const uint32_t keyspace : {0, 2, 1}) {
      txn.keyspace.id = keyspace;
      client.Prewrite(txn, {"a", "b"});
    }
    client.Commit(txn);
    txn.keyspace.id = 0;
    client.RollBack(txn);
    client.Sleep(kGcCycle);
    CHECK(client.State(0, "ab") == "00");
    CHECK(client.State(1, "ab") == "11");
    CHECK(client.State(2, "ab") == "00");
  });
}

TEST_CASE("Garbage collection: errors name no key of another keyspace") {
  const TxnKeys own(Keyspace{1});
  const Bytes foreign = TxnKeys().Row("secret");
  txn::Refusal refusal{.kind = txn::Refusal::Kind::kDeadlock, .row_key = own.Row("a")};
  refusal.cycle = {{.row_key = foreign}, {.row_key = own.Row("a")}};
  const kvrpcpb::Deadlock deadlock = ToProto(refusal, own).deadlock();
  REQUIRE(deadlock.wait_chain_size() == 2);
  CHECK(deadlock.wait_chain(0).key().empty());
  CHECK(deadlock.wait_chain(1).key() == "a");
  CHECK(!ToProto(txn::Refusal{.kind = txn::Refusal::Kind::kCommitTooEarly, .row_key = foreign}, own).abort().empty());
}

TEST_CASE("Garbage collection: a lock that cannot be resolved is reported until it is gone") {
  GcCluster gc;
  gc.cluster.ExpectForgedRequests();
  Timestamp start;
  gc.Run([&](GcClient& client) {
    ManualTransaction txn = client.Begin(7, "a");
    start = txn.start;
    client.Prewrite(txn, {"a"});
    client.Commit(txn);
    txn.min_commit = client.Now();  // After the commit of its own transaction.
    client.Prewrite(txn, {"b\xff"});
    client.PutTwice(0, "k");
    client.Sleep(kGcCycle);
    const std::vector<std::string> blockers = client.Blockers();
    REQUIRE(blockers.size() == 1);
    CHECK(blockers[0].find(ToString(start) + " on key b\\xff (keyspace 7, primary a)") != std::string::npos);
    ClusterSurvey survey({.runtime = client.runtime, .store = nullptr, .rpc = client.rpc, .pd = &client.pd});
    survey.Run();
    const std::vector<Problem> problems = Diagnose(survey.findings());
    REQUIRE(problems.size() == 1);
    CHECK(problems[0].kind == "gc_blocked");
    CHECK(problems[0].text.find("key") == std::string::npos);  // It also goes into `ctl diagnostics`.
  });
  CHECK(gc.HasMetric("orrery_gc_blocked 1"));
  CHECK(gc.HasMetric("orrery_gc_blocked_regions 1"));
  gc.Run([&](GcClient& client) {
    client.RollBack({.regions = client.regions, .keyspace = {7}, .start = start, .primary = "a"});
    client.Sleep(seconds(20));
    CHECK(client.Blockers().empty());
    CHECK(client.State(0, "k") == "1");
  });
  CHECK(gc.HasMetric("orrery_gc_blocked 0"));
}

TEST_CASE("Garbage collection: a client's retention survives restarts until the operator revokes it") {
  GcCluster gc;
  gc.Run([](GcClient& client) {
    CHECK(client.UpdateSafePoint(0) > 0);
    client.UpdateSafePoint(UINT64_MAX);
    CHECK(client.Overview().services.empty());  // Neither a query nor a refused target takes over.
    client.UpdateSafePoint(client.Ago(3 * kGcHourMs));
    client.PutTwice(0, "a");
  });
  for (const uint64_t store : {1, 2, 3}) gc.cluster.Crash(StoreId(store));
  for (const uint64_t store : {1, 2, 3}) gc.cluster.Boot(StoreId(store));
  gc.Run([](GcClient& client) {
    client.Sleep(kGcCycle);
    CHECK(client.State(0, "a") == "2");
    const uint64_t target = client.Now().value();
    CHECK(client.UpdateSafePoint(target) == target);
    client.PutTwice(0, "b");
    client.Sleep(kGcCycle);
    CHECK(client.State(0, "ab") == "12");
  });
  CHECK(gc.HasMetric("orrery_gc_held_by_service 1"));
  gc.Run([](GcClient& client) {
    const Bytes revoke = EncodePd(ServiceOrder{.service = kGcWorker});
    REQUIRE(client.pd.Ask(PdAdminMethod::kServiceSafePoint, revoke, client.Soon()).ok());
    client.Sleep(kGcCycle);
    CHECK(client.State(0, "ab") == "11");
  });
}

TEST_CASE("Garbage collection: a service can hold the last hour of a new cluster") {
  GcCluster(minutes(10)).Run([](GcClient& client) {
    pdpb::UpdateServiceGCSafePointRequest request;
    request.set_service_id("backup\xff");
    request.set_ttl(60);
    request.set_safe_point(client.Ago(kGcHourMs));
    const auto held = client.AskTikvPd<pdpb::UpdateServiceGCSafePointResponse>("UpdateServiceGCSafePoint", request);
    CHECK(held.min_safe_point() == request.safe_point());
    pdpb::AdvanceTxnSafePointRequest advance;
    advance.set_target(client.Now().value());
    const auto advanced = client.AskTikvPd<pdpb::AdvanceTxnSafePointResponse>("AdvanceTxnSafePoint", advance);
    CHECK(advanced.new_txn_safe_point() == request.safe_point());
    CHECK(advanced.blocker_description() == "backup\\xff");
  });
}

TEST_CASE("Garbage collection: a hold at the start of a transaction protects it, also under a new leader") {
  GcCluster gc;
  Timestamp start;
  const auto held = [&](GcClient& client) {
    ManualTransaction txn = client.Begin(0, "k");
    txn.start = start;
    return txn;
  };
  gc.Run([&](GcClient& client) {
    start = client.Now();
    const ServiceOrder hold{.service = "long", .safe_point = start, .lifetime_ms = kGcHourMs};
    REQUIRE(client.pd.Ask(PdAdminMethod::kServiceSafePoint, EncodePd(hold), client.Soon()).ok());
    client.Prewrite(held(client), {"k"});
    client.Sleep(kGcCycle);
    CHECK(client.Overview().safe_point == start);
    CHECK(client.State(0, "k") == "L");
    CHECK(client.Blockers().empty());
  });
  for (const uint64_t store : {1, 2, 3}) gc.cluster.Crash(StoreId(store));
  for (const uint64_t store : {1, 2, 3}) gc.cluster.Boot(StoreId(store));
  gc.Run([&](GcClient& client) {
    client.Prewrite(held(client), {"l"});
    client.Commit(held(client));
  });
}

TEST_CASE("Range deletion: a request whose time ends while it reads still removes a portion") {
  GcCluster gc(minutes(10));
  REQUIRE(gc.cluster.Finalize().ok());  // Deletions then take a timestamp, for change feeds.
  gc.Run([](GcClient& client) {
    client.PutTwice(0, "k");
    kvrpcpb::DeleteRangeRequest request;
    request.set_start_key("k");
    request.set_end_key("l");
    const ManualTransaction sender = client.Begin(0, "");
    const Deadline at_once = Deadline::After(client.cluster.Now(), microseconds(10));
    CHECK_FALSE(sender.Send<kvrpcpb::DeleteRangeResponse>(StoreMethod::kKvDeleteRange, "k", request, at_once).ok());
    client.Sleep(seconds(1));
    CHECK(client.State(0, "k") == "0");
  });
}

TEST_CASE("Garbage collection: a long history is read about once") {
  constexpr uint64_t kVersions = 12'000;
  GcCluster gc(minutes(5));
  const auto steps = [&gc] {
    const std::string name = "\norrery_rocksdb_read_steps ";
    uint64_t sum = 0;
    for (const uint64_t store : {1, 2, 3}) {
      const std::string page = gc.cluster.Page(StoreId(store), "/metrics");
      sum += std::stoull(page.substr(page.find(name) + name.size()));
    }
    return sum;
  };
  gc.Run([](GcClient& client) {
    for (uint64_t i = 0; i < kVersions; ++i) {
      const ManualTransaction txn = client.Begin(0, "k");
      kvrpcpb::PrewriteRequest request;
      request.add_mutations()->set_key("k");
      request.set_primary_lock("k");
      request.set_start_version(txn.start.value());
      request.set_try_one_pc(true);
      REQUIRE(txn.Send<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, "k", request, client.Soon()).ok());
    }
  });
  const uint64_t before = steps();
  gc.Run([](GcClient& client) { client.Sleep(minutes(8)); });
  CHECK(steps() - before < 6 * kVersions);
  gc.Run([](GcClient& client) { CHECK(client.State(0, "k") == "1"); });
}

TEST_CASE("Garbage collection: clients can poll a safe point before stores enforce it") {
  GcCluster().Run([](GcClient& client) {
    const Timestamp snapshot = client.Now();
    while (client.Overview().safe_point <= snapshot) client.Sleep(milliseconds(500));
    client.Sleep(seconds(12));
    CHECK(client.CanRead(snapshot));
    client.Sleep(seconds(15));
    CHECK(!client.CanRead(snapshot));
  });
}

TEST_CASE("Garbage collection: a new leader refuses a lock behind a safe point that its region has not logged") {
  GcCluster gc;
  REQUIRE(gc.cluster.Finalize().ok());
  Timestamp start;
  gc.Run([&](GcClient& client) {
    start = client.Now();
    client.Sleep(2 * kGcCycle);
  });
  REQUIRE(gc.cluster.ProbeCount("server.garbage.safe_point_unlogged") > 0);
  for (const uint64_t store : {1, 2, 3}) gc.cluster.Crash(StoreId(store));
  for (const uint64_t store : {1, 2, 3}) gc.cluster.Boot(StoreId(store));
  gc.Run([&](GcClient& client) {
    const ManualTransaction txn{.regions = client.regions, .start = start, .primary = "k"};
    CHECK_FALSE(txn.Prewrite("k", "v", client.Soon()).ok());
    CHECK(client.State(0, "k") == "0");
    client.PutTwice(0, "k");
  });
}

TEST_CASE("Garbage collection: an overtaken transaction learns the cause, unless it may have committed") {
  GcCluster().Run([](GcClient& client) {
    const ManualTransaction txn = client.Begin(0, "k");
    client.Prewrite(txn, {"k"});
    while (client.State(0, "k") == "L") client.Sleep(milliseconds(500));
    CHECK(txn.Commit("k", client.Now(), client.Soon()).message().find("too old") != std::string::npos);
    client.Sleep(kGcCycle);
    kvrpcpb::PrewriteRequest request;
    request.add_mutations()->set_key("k");
    request.set_primary_lock("k");
    request.set_start_version(txn.start.value());
    const auto check_aborted = [&] {
      const kvrpcpb::PrewriteResponse response = client.TikvPrewrite(request);
      REQUIRE(response.errors_size() == 1);
      CHECK(response.errors(0).abort().find("GC safe point") != std::string::npos);
      CHECK(!response.errors(0).has_conflict());
      CHECK(response.errors(0).retryable().empty());
    };
    check_aborted();
    request.set_try_one_pc(true);
    CHECK(client.TikvPrewrite(request).region_error().has_undetermined_result());
    request.set_min_commit_ts(client.Now().value());
    check_aborted();
  });
}

TEST_CASE("Garbage collection: a late copy of a one-phase commit is undetermined, not a conflict") {
  GcCluster().Run([](GcClient& client) {
    kvrpcpb::PrewriteRequest request;
    request.add_mutations()->set_key("k");
    request.set_primary_lock("k");
    request.set_start_version(client.Now().value());
    request.set_try_one_pc(true);
    REQUIRE(client.TikvPrewrite(request).one_pc_commit_ts() != 0);
    client.PutTwice(0, "k");
    client.Sleep(kGcCycle);
    REQUIRE(client.State(0, "k") == "1");
    const kvrpcpb::PrewriteResponse again = client.TikvPrewrite(request);
    CHECK(again.errors_size() == 0);
    CHECK(again.region_error().has_undetermined_result());
  });
}

}  // namespace
}  // namespace orrery
