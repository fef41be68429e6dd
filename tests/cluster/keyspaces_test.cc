#include <map>
#include <optional>
#include <string>

#include "api/keys/keys.h"
#include "api/keyspace_context.h"
#include "api/proto/coprocessor.pb.h"
#include "client/backup/create.h"
#include "client/backup/fence_job.h"
#include "client/backup/keyspace_map.h"
#include "client/backup/restore.h"
#include "client/feed/change_feed.h"
#include "client/keyspace_client.h"
#include "client/txn/region_caller.h"
#include "server/health/unfinished_work.h"
#include "server/page/cluster_survey.h"
#include "tests/cluster/tikv/pd_test_cluster.h"
#include "workloads/admin/keyspace_deletions.h"
#include "workloads/backup/memory_store.h"

// The numbers and the life cycle of keyspaces, from cluster version 5 on.
namespace orrery::faults {
namespace {

using KeyspaceNames = std::map<uint32_t, std::string>;

/// An administrator and the tenants' clients.
class Landlord {
 public:
  explicit Landlord(ClientHost& host)
      : host_(host), cluster_(host.runtime(), host.rpc(), host.kv(), &host.pd(), In({}), seconds(60)) {}

  static ClientOptions In(Keyspace keyspace) {
    return {.stores = {StoreId(1), StoreId(2), StoreId(3)}, .keyspace = keyspace};
  }
  backup::Cluster& cluster() { return cluster_; }
  Deadline Soon() { return host_.DeadlineIn(seconds(60)); }

  /// Creates a keyspace whose raw key "owner" holds its name.
  Keyspace Create(const std::string& name, uint32_t wanted_id = 0) {
    const Keyspace keyspace = backup::FindOrCreateKeyspace(cluster_, name, wanted_id).value();
    SetOwner(keyspace, name);
    return keyspace;
  }
  void SetOwner(Keyspace keyspace, const Bytes& owner) {
    REQUIRE(KvClient(host_.runtime(), host_.rpc(), In(keyspace)).Put("owner", owner, Soon()).ok());
  }
  /// The value of that key, "nobody", or the error.
  std::string Owner(Keyspace keyspace) {
    const auto owner = KvClient(host_.runtime(), host_.rpc(), In(keyspace)).Get("owner", Soon());
    return owner.ok() ? owner->value_or("nobody") : std::string(owner.status().message());
  }
  void Commit(Keyspace keyspace) {
    TransactionClient client(host_.runtime(), host_.rpc(), host_.pd(), In(keyspace));
    const auto transaction = client.Begin({}, Soon()).value();
    REQUIRE(transaction->Put("k", "v", Soon()).ok());
    REQUIRE(transaction->Commit(Soon()).ok());
    static_cast<void>(client.Settle(Soon()));
  }
  Status Delete(const std::string& name, Duration patience = seconds(60)) {
    const KeyspaceOverview keyspace = FindKeyspace(host_.pd(), name, Soon()).value();
    const auto next_deadline = [&] { return host_.DeadlineIn(patience); };
    return DeleteKeyspace(host_.runtime(), host_.rpc(), host_.pd(), In({}), keyspace, next_deadline).status();
  }
  bool HasRows(Keyspace keyspace, KeyMode mode) {
    return HoldsRows(cluster_.regions(), RowsOfKeyspace(mode, keyspace), Soon()).value();
  }
  std::vector<Problem> Problems() {
    ClusterSurvey survey({.runtime = host_.runtime(), .store = nullptr, .rpc = host_.rpc(), .pd = &host_.pd()});
    survey.Run();
    std::vector<Problem> problems = DiagnoseUnfinishedWork(survey.findings());
    std::erase_if(problems, [](const Problem& problem) { return problem.kind != "keyspace_deletion"; });
    return problems;
  }
  /// Whether the store's response says that the keyspace was deleted.
  template <class Response, class Request>
  bool SaysDeleted(Keyspace keyspace, KeyMode mode, StoreMethod method, Request request) {
    SetKeyspace(keyspace, *request.mutable_context());
    Response response;
    const auto ask = [&](const RegionCaller::Route& route) {
      return cluster_.regions().Ask(route, method, request, response, Soon());
    };
    REQUIRE(cluster_.AtKey(RowKey(mode, keyspace, "k"), Soon(), ask).ToString() == "OK");
    return response.SerializeAsString().find("was deleted") != Bytes::npos;
  }

 private:
  ClientHost& host_;
  backup::Cluster cluster_;
};

std::map<std::string, bool> RefusedRawReads(Landlord& landlord, Keyspace keyspace) {
  namespace kv = kvrpcpb;
  constexpr KeyMode kRaw = KeyMode::kRaw;
  const Bytes key = PlainKey(kRaw, keyspace, "k");
  kv::RawGetRequest get;
  get.set_key(key);
  kv::RawGetKeyTTLRequest ttl;
  ttl.set_key(key);
  kv::RawBatchGetRequest batch;
  batch.add_keys(key);
  kv::RawScanRequest scan;
  scan.set_start_key(key);
  scan.set_end_key(key + "z");
  scan.set_limit(1);
  kv::RawChecksumRequest checksum;
  checksum.add_ranges()->set_start_key(key);
  checksum.mutable_ranges(0)->set_end_key(key + "z");
  kv::RawBatchScanRequest scans;
  *scans.mutable_ranges() = checksum.ranges();
  scans.set_each_limit(1);
  using enum StoreMethod;
  return {{"get", landlord.SaysDeleted<kv::RawGetResponse>(keyspace, kRaw, kRawGet, get)},
          {"ttl", landlord.SaysDeleted<kv::RawGetKeyTTLResponse>(keyspace, kRaw, kRawGetKeyTtl, ttl)},
          {"batch", landlord.SaysDeleted<kv::RawBatchGetResponse>(keyspace, kRaw, kRawBatchGet, batch)},
          {"scan", landlord.SaysDeleted<kv::RawScanResponse>(keyspace, kRaw, kRawScan, scan)},
          {"scans", landlord.SaysDeleted<kv::RawBatchScanResponse>(keyspace, kRaw, kRawBatchScan, scans)},
          {"checksum", landlord.SaysDeleted<kv::RawChecksumResponse>(keyspace, kRaw, kRawChecksum, checksum)}};
}

std::map<std::string, bool> RefusedTransactionalReads(Landlord& landlord, Keyspace keyspace) {
  namespace kv = kvrpcpb;
  constexpr KeyMode kTxn = KeyMode::kTransactional;
  constexpr int64_t kChecksumRequestType = 105;
  const uint64_t now = landlord.cluster().Now().value().value();
  kv::GetRequest get;
  get.set_key("k");
  get.set_version(now);
  kv::BatchGetRequest batch;
  batch.add_keys("k");
  batch.set_version(now);
  kv::ScanRequest scan;
  scan.set_version(now);
  scan.set_limit(1);
  kv::MvccGetByKeyRequest versions;
  versions.set_key("k");
  coprocessor::Request checksum;
  checksum.set_tp(kChecksumRequestType);
  checksum.set_start_ts(now);
  checksum.add_ranges()->set_start("a");
  checksum.mutable_ranges(0)->set_end("z");
  kv::PessimisticLockRequest lock;
  lock.add_mutations()->set_op(kv::Op::PessimisticLock);
  lock.mutable_mutations(0)->set_key("absent");
  lock.set_primary_lock("absent");
  lock.set_start_version(now);
  lock.set_for_update_ts(now);
  lock.set_return_values(true);
  lock.set_lock_only_if_exists(true);
  using enum StoreMethod;
  return {{"get", landlord.SaysDeleted<kv::GetResponse>(keyspace, kTxn, kKvGet, get)},
          {"batch", landlord.SaysDeleted<kv::BatchGetResponse>(keyspace, kTxn, kKvBatchGet, batch)},
          {"scan", landlord.SaysDeleted<kv::ScanResponse>(keyspace, kTxn, kKvScan, scan)},
          {"versions", landlord.SaysDeleted<kv::MvccGetByKeyResponse>(keyspace, kTxn, kMvccGetByKey, versions)},
          {"coprocessor", landlord.SaysDeleted<coprocessor::Response>(keyspace, kTxn, kCoprocessor, checksum)},
          {"lock", landlord.SaysDeleted<kv::PessimisticLockResponse>(keyspace, kTxn, kKvPessimisticLock, lock)}};
}

void InNewCluster(const std::function<void(ClientHost&, Landlord&)>& story) {
  PdTestCluster cluster(false);
  cluster.Finalize();
  cluster.RunClient([&](ClientHost& host) {
    Landlord landlord(host);
    story(host, landlord);
  });
}

TEST_CASE("Keyspaces: every kind of read fails in a deleted keyspace, and works in its neighbours") {
  InNewCluster([](ClientHost&, Landlord& landlord) {
    for (const uint32_t id : {7, 8, 9}) landlord.Commit(landlord.Create("shop" + std::to_string(id), id));
    REQUIRE(landlord.Delete("shop8").ToString() == "OK");
    for (const uint32_t id : {7, 8, 9}) {
      CAPTURE(id);
      for (const auto& reads : {RefusedRawReads(landlord, {id}), RefusedTransactionalReads(landlord, {id})}) {
        for (const auto& read : reads) CHECK_MESSAGE(read.second == (id == 8), read.first);
      }
      CHECK(landlord.HasRows({id}, KeyMode::kRaw) == (id != 8));
      CHECK(landlord.HasRows({id}, KeyMode::kTransactional) == (id != 8));
    }
    CHECK(landlord.Owner({8}) == "the keyspace with number 8 was deleted");
  });
}

TEST_CASE("Keyspaces: a new one gets a drawn number, unless the wanted one is unused and holds no rows") {
  InNewCluster([](ClientHost& host, Landlord& landlord) {
    const auto ask_as_old_backup = [&] {
      return host.pd().Ask(PdAdminMethod::kKeyspaceLives, EncodePd(uint64_t{0}), landlord.Soon()).code();
    };
    CHECK(landlord.Create("first", 1).id == 1);
    CHECK(ask_as_old_backup() == StatusCode::kOk);
    REQUIRE(landlord.Delete("first").ok());
    landlord.SetOwner({2}, "a stranger");
    landlord.Commit({3});
    CHECK(landlord.Create("fourth", 4).id == 4);
    for (const uint32_t wanted : {0U, 1U, 2U, 3U, 4U, kKeyspaceMax}) {
      const uint32_t id = landlord.Create("wants-" + std::to_string(wanted), wanted).id;
      CHECK(id >= kDrawnKeyspaceMin);
      CHECK(id <= kDrawnKeyspaceMax);
    }
    // It would take the rows of the numbers 2 and 3 for those of deleted keyspaces.
    CHECK(ask_as_old_backup() == StatusCode::kInvalidArgument);
  });
}

TEST_CASE("Keyspaces: a deletion that its command gives up is shown, and finished after all stores have restarted") {
  PdTestCluster cluster(false);
  cluster.Finalize();
  Keyspace shop;
  Fence obstacle;
  cluster.RunClient([&](ClientHost& host) {
    Landlord landlord(host);
    shop = landlord.Create("shop");
    landlord.Commit(shop);
    ChangeFeed feed(landlord.cluster().regions(), host.rpc(), host.pd(), {.scope = {.keyspace = shop}});
    REQUIRE(feed.Next(landlord.Soon()).ok());
    obstacle = backup::NewFence(landlord.cluster(), "an import", backup::ScopeOf(shop, false)).value();
    const Bytes& first_row = obstacle.ranges.front().begin;
    const auto close = [&](const auto& route) { return landlord.cluster().AskFences(route, &obstacle).status(); };
    REQUIRE(landlord.cluster().AtKey(first_row, landlord.Soon(), close).ok());

    CHECK(landlord.Delete("shop", seconds(2)).code() == StatusCode::kUnknownOutcome);
    CHECK(ListKeyspaceDeletions(host.pd(), landlord.Soon()).value().Find(shop.id) != nullptr);
    CHECK(landlord.Problems().at(0).severity == Severity::kNotice);
    CHECK(feed.Next(landlord.Soon()).code() == StatusCode::kNotFound);
    CHECK(backup::KeyspaceMap({}, shop).CheckTargets(landlord.cluster()).code() == StatusCode::kInvalidArgument);
    const Bytes again = EncodePd(KeyspaceOverview{.name = "shop"});
    CHECK(host.pd().Ask(PdAdminMethod::kCreateKeyspace, again, landlord.Soon()).code() == StatusCode::kAlreadyExists);
    host.runtime().scheduler.SleepFor(seconds(15));
    CHECK(landlord.Problems().at(0).text == "the deletion of keyspace shop makes no progress");
  });
  for (const uint64_t store : {1, 2, 3}) cluster.world().Restart(NodeIdOf(StoreId(store)), sim::CrashKind::kPowerLoss);
  cluster.RunClient([&](ClientHost& host) {
    Landlord landlord(host);
    REQUIRE(backup::FenceJob(landlord.cluster(), obstacle).Abort().ok());
    REQUIRE(AwaitKeyspaceDeletions(host.runtime(), host.pd(), landlord.Soon()).ok());
    CHECK(landlord.cluster().Keyspaces().value() == KeyspaceNames{{0, "DEFAULT"}});
    CHECK(landlord.Problems().empty());
    CHECK_FALSE(landlord.HasRows(shop, KeyMode::kRaw));
    CHECK_FALSE(landlord.HasRows(shop, KeyMode::kTransactional));
    CHECK(landlord.Create("shop") != shop);
  });
}

TEST_CASE("Keyspaces: a restore keeps the free numbers, and the rows of one that was created during the backup") {
  MemoryObjectStore objects;
  backup::Repository repository(objects);
  std::optional<backup::Manifest> manifest;
  Keyspace bank;
  InNewCluster([&](ClientHost&, Landlord& landlord) {
    landlord.Create("doomed", 1);
    landlord.Create("taken", 20);
    bank = landlord.Create("bank");
    landlord.SetOwner({5}, "a stranger");
    backup::CreateOptions options{.source = "7", .scope = backup::ScopeOf(std::nullopt, true), .raw_per_key = true};
    options.job = {.concurrency = 1, .segment_bytes = 1, .request_bytes = 1};
    int steps = 0;
    options.job.is_interrupted = [&steps] { return ++steps == 3; };
    REQUIRE(backup::CreateBackup(landlord.cluster(), repository, options).code() == StatusCode::kCancelled);
    landlord.Create("late", 1000);  // Below the number of "bank", and beyond the rows that are copied.
    REQUIRE(landlord.Delete("doomed").ok());
    manifest = backup::CreateBackup(landlord.cluster(), repository, options).value();
    REQUIRE(KeyspaceOfRow(manifest->segments.front().last_key).id == 1);
  });
  InNewCluster([&](ClientHost&, Landlord& landlord) {
    REQUIRE(backup::FindOrCreateKeyspace(landlord.cluster(), "resident", 20).ok());
    REQUIRE(backup::Restore(landlord.cluster(), repository, *manifest, {.target = manifest->scope}).ok());
    const Keyspace moved = backup::FindOrCreateKeyspace(landlord.cluster(), "taken").value();
    CHECK(landlord.cluster().Keyspaces().value() == KeyspaceNames{{0, "DEFAULT"},
                                                                  {5, "unnamed-5"},
                                                                  {20, "resident"},
                                                                  {1000, "late"},
                                                                  {moved.id, "taken"},
                                                                  {bank.id, "bank"}});
    const KeyspaceNames owners = {{1, "nobody"},  {5, "a stranger"},   {20, "nobody"},
                                  {1000, "late"}, {moved.id, "taken"}, {bank.id, "bank"}};
    for (const auto& owner : owners) CHECK(landlord.Owner({owner.first}) == owner.second);
  });
}

}  // namespace
}  // namespace orrery::faults
