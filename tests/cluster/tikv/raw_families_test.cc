#include <map>

#include "api/keys/keys.h"
#include "client/backup/create.h"
#include "client/backup/keyspace_map.h"
#include "client/backup/restore.h"
#include "client/keyspace_client.h"
#include "client/txn/region_caller.h"
#include "tests/cluster/tikv/pd_test_cluster.h"
#include "workloads/backup/memory_store.h"

// Raw column families where they meet the cluster's version, region borders and backups. The workload `requests`
// compares their methods with a model.
namespace orrery::faults {
namespace {

/// Raw requests in the native protocol.
class FamilyClient {
 public:
  explicit FamilyClient(ClientHost& host, Keyspace keyspace = {})
      : host_(host),
        keyspace_(keyspace),
        regions_(host.runtime(), host.rpc(), {.stores = {StoreId(1), StoreId(2), StoreId(3)}}) {}

  /// The error, if any.
  std::string Put(const char* family, const Bytes& key, const Bytes& value) {
    kvrpcpb::RawPutRequest request;
    request.set_value(value);
    return Ask<kvrpcpb::RawPutResponse>(StoreMethod::kRawPut, request, family, key).error();
  }
  Bytes Get(const char* family, const Bytes& key) {
    kvrpcpb::RawGetRequest request;
    return Ask<kvrpcpb::RawGetResponse>(StoreMethod::kRawGet, request, family, key).value();
  }

 private:
  template <class Response, class Request>
  Response Ask(StoreMethod method, Request& request, const char* family, const Bytes& key) {
    request.set_cf(family);
    request.mutable_context()->set_api_version(kvrpcpb::APIVersion::V2);
    request.set_key(PlainKey(KeyMode::kRaw, keyspace_, key));
    Response response;
    const Deadline deadline = host_.DeadlineIn(seconds(30));
    const auto ask = [&](const RegionCaller::Route& route) {
      return regions_.Ask(route, method, request, response, deadline);
    };
    REQUIRE(regions_.AtPlace({.row_key = RowKey(KeyMode::kRaw, keyspace_, key)}, deadline, ask).ToString() == "OK");
    return response;
  }

  ClientHost& host_;
  Keyspace keyspace_;
  RegionCaller regions_;
};

Bytes FamilyValue(const char* family, int key) {
  return family + std::to_string(key) + Bytes(2000, '.');
}

TEST_CASE(
    "Raw column families: they need cluster version 3, and come back from a backup that is split as it is restored") {
  constexpr int kKeys = 40;
  MemoryObjectStore objects;
  backup::Repository repository(objects);
  const auto reach = [](ClientHost& host) {
    return backup::Cluster(host.runtime(), host.rpc(), host.kv(), &host.pd(),
                           {.stores = {StoreId(1), StoreId(2), StoreId(3)}}, seconds(60));
  };
  std::optional<backup::Manifest> manifest;
  {
    PdTestCluster source(false);
    source.RunClient([](ClientHost& host) {
      CHECK(FamilyClient(host).Put("lock", "k", "").find("cluster version 3") != std::string::npos);
    });
    source.Finalize();
    source.RunClient([&](ClientHost& host) {
      FamilyClient client(host);
      for (int key = 0; key < kKeys; ++key) {
        for (const char* family : {"default", "lock", "write"})
          REQUIRE(client.Put(family, std::to_string(key), FamilyValue(family, key)) == "");
        const RegionId id(host.pd().GetIds(1, host.DeadlineIn(seconds(30))).value());
        if (key % 10 == 5)
          REQUIRE(host.admin()
                      .Split(RowKey(KeyMode::kRaw, Keyspace(), std::to_string(key)), id, host.DeadlineIn(seconds(30)))
                      .ok());
      }
      CHECK(host.transactions()
                .At(host.transactions().Now(host.DeadlineIn(seconds(30))).value())
                .Get("1", host.DeadlineIn(seconds(30)))
                .value() == std::nullopt);
      backup::Cluster cluster = reach(host);
      manifest = backup::CreateBackup(cluster, repository,
                                      {.source = "families", .scope = backup::ScopeOf(std::nullopt, true)})
                     .value();
    });
  }
  PdTestCluster target(false);
  target.Finalize();
  target.RunClient([&](ClientHost& host) {
    backup::Cluster cluster = reach(host);
    backup::RestoreOptions options;
    options.target = manifest->scope;
    options.region_bytes = 1;
    REQUIRE(backup::Restore(cluster, repository, *manifest, options).status().ToString() == "OK");
    FamilyClient client(host);
    for (int key = 0; key < kKeys; ++key) {
      for (const char* family : {"default", "lock", "write"})
        CHECK(client.Get(family, std::to_string(key)) == FamilyValue(family, key));
    }
    CHECK(host.pd().Overview(host.DeadlineIn(seconds(30))).value().regions.size() > 4);
  });
}

TEST_CASE("Raw column families: a deleted keyspace loses them all, and no rows of a backup reach the next tenant") {
  MemoryObjectStore objects;
  backup::Repository repository(objects);
  const ClientOptions options{.stores = {StoreId(1), StoreId(2), StoreId(3)}};
  const auto reach = [&](ClientHost& host) {
    return backup::Cluster(host.runtime(), host.rpc(), host.kv(), &host.pd(), options, seconds(60));
  };
  std::optional<backup::Manifest> manifest;
  {
    PdTestCluster source(false);
    source.Finalize();
    source.RunClient([&](ClientHost& host) {
      backup::Cluster cluster = reach(host);
      REQUIRE(backup::FindOrCreateKeyspace(cluster, "old", 1).ok());
      REQUIRE(backup::FindOrCreateKeyspace(cluster, "kept", 2).ok());
      for (const uint32_t id : {1, 2, 3}) {
        for (const char* family : {"default", "lock", "write"})
          REQUIRE(FamilyClient(host, {id}).Put(family, "k", std::to_string(id)) == "");
      }
      const auto soon = [&host] { return host.DeadlineIn(seconds(30)); };
      REQUIRE(DeleteKeyspace(host.runtime(), host.rpc(), host.pd(), options, {.name = "old", .id = 1}, soon).ok());
      for (const char* family : {"default", "lock", "write"}) {
        CHECK(FamilyClient(host, {1}).Put(family, "k", "late") == "the keyspace with number 1 was deleted");
      }
      CHECK_FALSE(HoldsRows(cluster.regions(), RowsOfKeyspace(KeyMode::kRaw, {1}), soon()).value());
      manifest =
          backup::CreateBackup(cluster, repository, {.source = "7", .scope = backup::ScopeOf(std::nullopt, true)})
              .value();
    });
  }
  // As if an earlier release had deleted "kept", and had left its rows behind.
  manifest->keyspaces.erase(2);
  manifest->deleted_keyspaces.reset();
  manifest->keyspaces_below = 3;
  PdTestCluster target(false);
  target.Finalize();
  target.RunClient([&](ClientHost& host) {
    backup::Cluster cluster = reach(host);
    REQUIRE(backup::Restore(cluster, repository, *manifest, {.target = manifest->scope}).status().ToString() == "OK");
    CHECK(cluster.Keyspaces().value() == std::map<uint32_t, std::string>{{0, "DEFAULT"}, {3, "unnamed-3"}});
    CHECK(FamilyClient(host, {2}).Get("lock", "k") == "");
    CHECK(FamilyClient(host, {3}).Get("lock", "k") == "3");
    CHECK(backup::FindOrCreateKeyspace(cluster, "next").value().id >= kDrawnKeyspaceMin);
  });
}

}  // namespace
}  // namespace orrery::faults
