#include <doctest/doctest.h>
#include <google/protobuf/descriptor.pb.h>

#include <nlohmann/json.hpp>

#include "api/keys/keys.h"
#include "api/limits.h"
#include "api/pd/pd_admin_api.h"
#include "api/proto/etcdserverpb.pb.h"
#include "api/proto/keyspacepb.pb.h"
#include "api/proto/pdpb.pb.h"
#include "api/proto/reflection.pb.h"
#include "api/proto/tikvpb.pb.h"
#include "api/proto/tinykvpb.pb.h"
#include "api/protocol/grpc/grpc_test_client.h"
#include "api/protocol/http/http_fetch.h"
#include "client/pd_client.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"
#include "server/tikv/tikv_keys.h"
#include "tests/cluster/cluster_fixture.h"
#include "tests/cluster/tikv/tikv_scene.h"

// TiKV's protocol, spoken with a whole cluster in the simulated world.

namespace orrery {

using namespace tikv_scene;

TEST_CASE("TiKV's clients: a raw one finds its region, and what it writes is what others read") {
  Tell([](Cluster& cluster, KvClient& kv) {
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdRawPort));
    pdpb::GetRegionRequest where;
    where.set_region_key("k");
    const auto found = pd.Ask<pdpb::GetRegionResponse>("/pdpb.PD/GetRegion", where);
    CHECK(found.region().start_key().empty());
    CHECK(found.region().end_key().empty());
    pdpb::GetStoreRequest which;
    which.set_store_id(found.leader().store_id());
    Visitor store(cluster, pd.Ask<pdpb::GetStoreResponse>("/pdpb.PD/GetStore", which).store().address());

    tikvpb::BatchCommandsRequest batch;
    for (uint64_t i = 0; i < 3; ++i) {
      kvrpcpb::RawPutRequest& put = *batch.add_requests()->mutable_raw_put();
      *put.mutable_context() = ContextOf(found);
      put.set_key("k" + std::to_string(i));
      put.set_value("v");
      batch.add_request_ids(100 + i);
    }
    const int32_t stream = store.client.Open("/tikvpb.Tikv/BatchCommands");
    store.client.Send(stream, batch.SerializeAsString());
    store.client.HalfClose(stream);
    REQUIRE(store.Await(stream));
    CHECK(store.client[stream].headers.at("grpc-status") == "0");
    int answers = 0;
    for (const Bytes& message : store.client[stream].messages) {
      tikvpb::BatchCommandsResponse response;
      REQUIRE(response.ParseFromString(message));
      CHECK(response.request_ids_size() == response.responses_size());
      for (const auto& one : response.responses()) {
        CHECK(one.has_raw_put());
        CHECK_FALSE(one.raw_put().has_region_error());
        ++answers;
      }
    }
    CHECK(answers == 3);
    CHECK(*kv.Get("k1", Deadline::After(cluster.Now(), seconds(20))) == Bytes("v"));
  });
}

TEST_CASE("TiKV's clients: 8 MiB go in and come back; a byte more is refused, and the limit named") {
  Tell([](Cluster& cluster, KvClient&) {
    const Bytes largest(kValueBytesMax, 'v');
    const auto check_refused = [](const errorpb::Error& error) {
      CHECK(error.has_raft_entry_too_large());
      CHECK_MESSAGE(error.message().find(std::to_string(kValueBytesMax)) != std::string::npos, error.message());
    };
    const auto store_of = [&](const pdpb::GetRegionResponse& found) {
      return DoorOf(cluster, found.leader().store_id());
    };
    Visitor raw_pd(cluster, LeaderOf(cluster, faults::kPdRawPort));
    const auto raw = RegionAt(raw_pd, "k");
    Visitor raw_store(cluster, store_of(raw));
    kvrpcpb::RawPutRequest put;
    *put.mutable_context() = ContextOf(raw);
    put.set_key("k");
    put.set_value(largest);
    CHECK(raw_store.Ask<kvrpcpb::RawPutResponse>("/tikvpb.Tikv/RawPut", put).ByteSizeLong() == 0);
    put.set_value(largest + "v");
    const Bytes error = raw_store.Ask<kvrpcpb::RawPutResponse>("/tikvpb.Tikv/RawPut", put).error();
    CHECK_MESSAGE(error.find(std::to_string(kValueBytesMax)) != std::string::npos, error);
    kvrpcpb::RawGetRequest get;
    *get.mutable_context() = put.context();
    get.set_key("k");
    CHECK(raw_store.Ask<kvrpcpb::RawGetResponse>("/tikvpb.Tikv/RawGet", get).value() == largest);

    Visitor pd(cluster, LeaderOf(cluster, faults::kPdTxnPort));
    const auto now = [&] {
      const auto answer = pd.Ask<pdpb::GetMinTSResponse>("/pdpb.PD/GetMinTS", pdpb::GetMinTSRequest());
      return static_cast<uint64_t>(answer.timestamp().physical() << 18 | answer.timestamp().logical());
    };
    const auto transactional = RegionAt(pd, Memcomparable("k"));
    Visitor store(cluster, store_of(transactional));
    kvrpcpb::PrewriteRequest prewrite;
    *prewrite.mutable_context() = ContextOf(transactional);
    prewrite.set_start_version(now());
    prewrite.set_primary_lock("k");
    prewrite.set_lock_ttl(3000);
    prewrite.set_try_one_pc(true);
    kvrpcpb::Mutation& mutation = *prewrite.add_mutations();
    mutation.set_key("k");
    mutation.set_value(largest + "v");
    check_refused(store.Ask<kvrpcpb::PrewriteResponse>("/tikvpb.Tikv/KvPrewrite", prewrite).region_error());
    mutation.set_value(largest);
    const auto written = store.Ask<kvrpcpb::PrewriteResponse>("/tikvpb.Tikv/KvPrewrite", prewrite);
    CHECK(written.one_pc_commit_ts() != 0);
    kvrpcpb::GetRequest read;
    *read.mutable_context() = prewrite.context();
    read.set_key("k");
    read.set_version(now());
    CHECK(store.Ask<kvrpcpb::GetResponse>("/tikvpb.Tikv/KvGet", read).value() == largest);
  });
}

TEST_CASE("TiKV's clients: calls that are given up end, and the connection goes on") {
  Tell([](Cluster& cluster, KvClient&) {
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdTxnPort));
    for (int i = 0; i < 50; ++i) {
      const int32_t call = pd.client.Ask("/pdpb.PD/GetMinTS", "");
      if (i % 2 == 0) REQUIRE(pd.Await(pd.client.Ask("/grpc.health.v1.Health/Check", "")));
      pd.client.Cancel(call);
    }
    pd.Ask<pdpb::GetMinTSResponse>("/pdpb.PD/GetMinTS", pdpb::GetMinTSRequest());
    CHECK(pd.status == "0");
  });
}

TEST_CASE("TiKV's clients: scripts ask any member of the placement driver for its pages") {
  Tell([](Cluster& cluster, KvClient& kv) {
    Runtime& runtime = cluster.world().RuntimeOf(kClientNode);
    const auto page = [&](uint64_t store, const std::string& path) {
      const std::string address = cluster.world().NameOf(NodeIdOf(StoreId(store))) + faults::kPdRawPort;
      const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(20));
      return std::move(FetchPage(runtime, address, path, 1 << 20, deadline)).value();
    };
    for (const uint64_t store : {1, 2, 3}) {
      CAPTURE(store);
      const auto json = [&](const std::string& name) {
        const HttpResponse answer = page(store, "/pd/api/v1/" + name);
        CHECK(answer.status == 200);
        return nlohmann::json::parse(answer.body);
      };
      const nlohmann::json members = json("members");
      CHECK(members.at("members").size() == kStores);
      CHECK(members.at("leader").at("client_urls").at(0).get<std::string>().starts_with("http://"));
      const nlohmann::json health = json("health");
      CHECK(health.size() == kStores);
      for (const nlohmann::json& member : health) CHECK(member.at("health") == true);
      const nlohmann::json stores = json("stores");
      CAPTURE(stores.dump());
      CHECK(stores.at("count") == kStores);
      CHECK(stores.at("stores").at(0).at("store").at("state_name") == "Up");
      CHECK(stores.at("stores").at(0).at("store").at("address") ==
            cluster.world().NameOf(NodeIdOf(StoreId(1))) + faults::kStorePort);
      CHECK(json("stores?state=2").at("count") == 0);
      const nlohmann::json regions = json("regions");
      CAPTURE(regions.dump());
      CHECK(regions.at("count") == 1);
      CHECK(regions.at("regions").at(0).at("peers").size() == kStores);
      CHECK(regions.at("regions").at(0).at("leader").at("store_id").is_number());
      CHECK(regions.at("regions").at(0).at("start_key") == "");
      CHECK(json("version").at("version") == "v8.5.0");
      CHECK(json("status").at("start_timestamp").is_number());
      const std::string id = regions.at("regions").at(0).at("id").dump();
      CHECK(json("/region/id/" + id).at("peers") == regions.at("regions").at(0).at("peers"));
      CHECK(json("region/id/999").is_null());
      CHECK(page(store, "/pd/api/v1/region/id/1x").status == 400);
      CHECK(json("config/cluster-version") == "8.5.0");
      for (int i = 0; i < 200; ++i) REQUIRE(kv.Get("first", Deadline::After(cluster.Now(), seconds(30))).ok());
      CHECK(json("hotspot/regions/read").at("as_leader").front().at("statistics").at(0).at("region_id").dump() == id);
      CHECK(json("hotspot/regions/write").at("as_leader").size() <= 1);
      CHECK(page(store, "/pd/api/v1/nothing").status == 404);
      CHECK(page(store, "/").status == 404);
    }
  });
}

TEST_CASE("TiKV's clients: tools learn of every service and how its messages look") {
  using grpc::reflection::v1::ServerReflectionRequest;
  using grpc::reflection::v1::ServerReflectionResponse;
  Tell([](Cluster& cluster, KvClient&) {
    for (const char* port : {faults::kPdTxnPort, faults::kStorePort}) {
      Visitor visitor(cluster, cluster.world().NameOf(NodeIdOf(StoreId(1))) + port);
      const auto ask = [&visitor](const ServerReflectionRequest& request) {
        return visitor.Ask<ServerReflectionResponse>("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
                                                     request);
      };
      ServerReflectionRequest list;
      list.set_list_services("");
      const auto services = ask(list).list_services_response();
      CHECK(services.service_size() >= 3);
      for (const auto& service : services.service()) {
        ServerReflectionRequest request;
        request.set_file_containing_symbol(service.name());
        const auto files = ask(request).file_descriptor_response();
        REQUIRE(files.file_descriptor_proto_size() > 0);
        google::protobuf::FileDescriptorProto file;
        REQUIRE(file.ParseFromString(files.file_descriptor_proto(0)));
        CHECK(file.service_size() > 0);
      }
      ServerReflectionRequest nothing;
      nothing.set_file_by_filename("nothing.proto");
      CHECK(ask(nothing).error_response().error_code() == 5);
    }
  });
}

TEST_CASE("TiKV's clients: a store that is stopped answers all that it was asked, and then sends them away") {
  Cluster cluster({.placement = true, .tikv_doors = true});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("first", "1").ok());
  StoreId leader;
  uint64_t answered = 0;
  bool elsewhere = false;
  std::string last_words;
  Task task;
  cluster.world().RunInNode(kClientNode, [&](Runtime& runtime) {
    task = runtime.domain.Spawn("writer", [&] {
      Visitor pd(cluster, LeaderOf(cluster, faults::kPdRawPort));
      const auto found = pd.Ask<pdpb::GetRegionResponse>("/pdpb.PD/GetRegion", pdpb::GetRegionRequest());
      leader = StoreId(found.leader().store_id());
      Visitor store(cluster, cluster.world().NameOf(NodeIdOf(leader)) + faults::kStorePort);
      const int32_t stream = store.client.Open("/tikvpb.Tikv/BatchCommands");
      while (!elsewhere) {
        tikvpb::BatchCommandsRequest batch;
        kvrpcpb::RawPutRequest& put = *batch.add_requests()->mutable_raw_put();
        *put.mutable_context() = ContextOf(found);
        put.set_key("k" + std::to_string(answered));
        put.set_value("v");
        batch.add_request_ids(answered);
        store.client.Send(stream, batch.SerializeAsString());
        REQUIRE(store.Await(stream, answered + 1));
        REQUIRE(store.client[stream].messages.size() == ++answered);
        tikvpb::BatchCommandsResponse response;
        REQUIRE(response.ParseFromString(store.client[stream].messages.back()));
        elsewhere = response.responses(0).raw_put().has_region_error();  // Clients ask another store then.
      }
      REQUIRE(store.Await(stream));
      last_words = store.client[stream].headers.at("grpc-message");
    });
  });
  const auto met = sim::RunOutcome::kConditionMet;
  REQUIRE(cluster.world().RunUntil([&] { return answered > 10; }, seconds(30)) == met);
  cluster.world().RequestStop(NodeIdOf(leader));
  CHECK(cluster.world().RunUntil([&] { return !task.running(); }, seconds(30)) == met);
  CHECK(elsewhere);
  CHECK(last_words == "the server is stopping");
}

TEST_CASE("TiKV's clients: timestamps come in the order of the requests, as many as were asked for") {
  Tell([](Cluster& cluster, KvClient&) {
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdTxnPort));
    const int32_t stream = pd.client.Open("/pdpb.PD/Tso");
    const std::vector<uint32_t> counts = {1, 10, 100, 1};
    for (const uint32_t count : counts) {
      pdpb::TsoRequest request;
      request.set_count(count);
      pd.client.Send(stream, request.SerializeAsString());
    }
    pd.client.HalfClose(stream);
    REQUIRE(pd.Await(stream));
    REQUIRE(pd.client[stream].messages.size() == counts.size());
    uint64_t last = 0;
    for (size_t i = 0; i < counts.size(); ++i) {
      pdpb::TsoResponse response;
      REQUIRE(response.ParseFromString(pd.client[stream].messages[i]));
      CHECK(response.count() == counts[i]);
      const auto physical = static_cast<uint64_t>(response.timestamp().physical());
      const auto now = (physical << 18) + static_cast<uint64_t>(response.timestamp().logical());
      CHECK(now - counts[i] + 1 > last);
      last = now;
    }
  });
}

TEST_CASE("TiKV's clients: many regions are asked for at once, over one stream") {
  Tell([](Cluster& cluster, KvClient&) {
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdRawPort));
    const int32_t stream = pd.client.Open("/pdpb.PD/QueryRegion");
    const auto ask = [&](const pdpb::QueryRegionRequest& request, size_t answers) {
      pd.client.Send(stream, request.SerializeAsString());
      REQUIRE(pd.Await(stream, answers));
      pdpb::QueryRegionResponse response;
      REQUIRE(response.ParseFromString(pd.client[stream].messages.back()));
      return response;
    };
    pdpb::QueryRegionRequest request;
    request.add_keys("a");
    request.add_keys("z");
    request.add_prev_keys("a");
    const auto found = ask(request, 1);
    const uint64_t id = kFirstRawRegion.value();
    CHECK(std::vector<uint64_t>(found.key_id_map().begin(), found.key_id_map().end()) == std::vector{id, id});
    CHECK(found.prev_key_id_map(0) == 0);  // None lies before the first one.
    REQUIRE(found.regions_by_id_size() == 1);
    CHECK(found.regions_by_id().at(id).leader().store_id() > 0);
    request.Clear();
    request.add_ids(id);
    request.add_ids(kFirstTransactionalRegion.value());  // Raw clients do not know it.
    CHECK(ask(request, 2).regions_by_id_size() == 1);
    pd.client.HalfClose(stream);
    REQUIRE(pd.Await(stream));
    CHECK(pd.client[stream].headers.at("grpc-status") == "0");
  });
}

TEST_CASE("TiKV's clients: tenants with a keyspace each do not see each other's keys") {
  Cluster cluster({.placement = true, .tikv_doors = true});
  const auto tell = [&](KvClient& kv, AdminClient& admin) {
    REQUIRE(cluster.Initialise(admin).ok());
    REQUIRE(kv.Put("first", "1", Deadline::After(cluster.Now(), seconds(30))).ok());
    PdClient placement(cluster.world().RuntimeOf(kClientNode), admin.rpc(), {StoreId(1), StoreId(2), StoreId(3)});
    for (const char* name : {"one", "two"}) {
      const Bytes wanted = EncodePd(KeyspaceOverview{.name = name});
      const Deadline deadline = Deadline::After(cluster.Now(), seconds(20));
      REQUIRE(placement.Call<KeyspaceList>(PdAdminMethod::kCreateKeyspace, wanted, deadline).ok());
    }
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdV2Port));
    for (const std::string name : {"DEFAULT", "one", "two"}) {
      keyspacepb::LoadKeyspaceRequest load;
      load.set_name(name);
      const auto loaded = pd.Ask<keyspacepb::LoadKeyspaceResponse>("/keyspacepb.Keyspace/LoadKeyspace", load);
      const Keyspace keyspace{loaded.keyspace().id()};
      const auto key = [&](const char* of) { return PlainKey(KeyMode::kTransactional, keyspace, of); };
      pdpb::GetRegionRequest where;
      where.set_region_key(Memcomparable(key("k")));
      const auto found = pd.Ask<pdpb::GetRegionResponse>("/pdpb.PD/GetRegion", where);
      Visitor store(cluster, DoorOf(cluster, found.leader().store_id()));
      kvrpcpb::Context context = ContextOf(found);
      context.set_api_version(kvrpcpb::APIVersion::V2);
      context.set_keyspace_id(keyspace.id);
      kvrpcpb::PrewriteRequest prewrite;
      *prewrite.mutable_context() = context;
      prewrite.set_start_version(100);
      prewrite.set_primary_lock(key("k"));
      prewrite.set_lock_ttl(3000);
      prewrite.add_mutations()->set_key(key("k"));
      prewrite.mutable_mutations(0)->set_value(name);
      const auto prepared = store.Ask<kvrpcpb::PrewriteResponse>("/tikvpb.Tikv/KvPrewrite", prewrite);
      CHECK_MESSAGE(prepared.errors().empty(), prepared.DebugString());
      kvrpcpb::CommitRequest commit;
      *commit.mutable_context() = context;
      commit.set_start_version(100);
      commit.set_commit_version(200);
      commit.add_keys(key("k"));
      CHECK_FALSE(store.Ask<kvrpcpb::CommitResponse>("/tikvpb.Tikv/KvCommit", commit).has_error());
      kvrpcpb::ScanRequest scan;
      *scan.mutable_context() = context;
      scan.set_start_key(key(""));
      scan.set_end_key(PlainKey(KeyMode::kTransactional, Keyspace{keyspace.id + 1}, ""));
      scan.set_limit(10);
      scan.set_version(300);
      const auto seen = store.Ask<kvrpcpb::ScanResponse>("/tikvpb.Tikv/KvScan", scan);
      REQUIRE(seen.pairs_size() == 1);
      CHECK(seen.pairs(0).key() == key("k"));
      CHECK(seen.pairs(0).value() == name);
    }
  };
  CHECK(cluster.Run(tell, minutes(5)));
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("TinySQL: it finds its stores by its own names, and commits, reads and asks about transactions") {
  Tell([](Cluster& cluster, KvClient&) {
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdTxnPort));
    pdpb::GetRegionRequest where;
    where.set_region_key(Memcomparable("k"));
    const auto found = pd.Ask<pdpb::GetRegionResponse>("/schedulerpb.Scheduler/GetRegion", where);
    const auto now = [&pd] { return NowAt(pd); };
    Visitor store(cluster, DoorOf(cluster, found.leader().store_id()));
    kvrpcpb::PrewriteRequest prewrite;
    *prewrite.mutable_context() = ContextOf(found);
    prewrite.set_start_version(now());
    prewrite.set_primary_lock("k");
    prewrite.set_lock_ttl(3000);
    kvrpcpb::Mutation& put = *prewrite.add_mutations();
    put.set_key("k");
    put.set_value("v");
    kvrpcpb::Mutation& lock = *prewrite.add_mutations();
    lock.set_key("l");
    lock.set_op(static_cast<kvrpcpb::Op>(3));  // As TinySQL numbers it.
    CHECK(store.Ask<kvrpcpb::PrewriteResponse>("/tinykvpb.TinyKv/KvPrewrite", prewrite).errors().empty());
    tinykvpb::CheckTxnStatusRequest status;
    *status.mutable_context() = ContextOf(found);
    status.set_primary_key("k");
    status.set_lock_ts(prewrite.start_version());
    status.set_current_ts(now());
    const auto ask = [&] {
      return store.Ask<tinykvpb::CheckTxnStatusResponse>("/tinykvpb.TinyKv/KvCheckTxnStatus", status);
    };
    CHECK(ask().lock_ttl() == 3000);
    kvrpcpb::CommitRequest commit;
    *commit.mutable_context() = ContextOf(found);
    commit.set_start_version(prewrite.start_version());
    commit.set_commit_version(now());
    commit.add_keys("k");
    commit.add_keys("l");
    CHECK_FALSE(store.Ask<kvrpcpb::CommitResponse>("/tinykvpb.TinyKv/KvCommit", commit).has_error());
    CHECK(ask().commit_version() == commit.commit_version());
    status.set_lock_ts(now());  // Nothing is known of it, so it is rolled back.
    CHECK(ask().action() == kvrpcpb::LockNotExistRollback);
    kvrpcpb::GetRequest get;
    *get.mutable_context() = ContextOf(found);
    get.set_key("k");
    get.set_version(now());
    CHECK(store.Ask<kvrpcpb::GetResponse>("/tinykvpb.TinyKv/KvGet", get).value() == "v");
    coprocessor::Request compute;
    *compute.mutable_context() = ContextOf(found);
    compute.set_tp(7);
    CHECK(store.Ask<coprocessor::Response>("/tinykvpb.TinyKv/Coprocessor", compute).other_error().find("type 7") !=
          std::string::npos);
  });
}

TEST_CASE("TiKV's clients: what is meant for somebody else is refused by name") {
  Tell([](Cluster& cluster, KvClient&) {
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdTxnPort));
    pdpb::GetRegionRequest raw;
    raw.set_region_key("a raw client's key");
    pd.Ask<pdpb::GetRegionResponse>("/pdpb.PD/GetRegion", raw);
    CHECK(pd.status == "3");
    pdpb::GetRegionRequest stranger;
    stranger.mutable_header()->set_cluster_id(1);
    pd.Ask<pdpb::GetRegionResponse>("/pdpb.PD/GetRegion", stranger);
    CHECK(pd.status == "9");
    const int32_t nonsense = pd.client.Ask("/pdpb.PD/GetRegion", "\xff\xff");
    REQUIRE(pd.Await(nonsense));
    CHECK(pd.client[nonsense].headers.at("grpc-status") == "3");
  });
}

TEST_CASE("TiKV's clients: raw batches may be long, and a refused read says so where clients look") {
  Tell([](Cluster& cluster, KvClient&) {
    Visitor pd(cluster, LeaderOf(cluster, faults::kPdRawPort));
    const auto found = SettledRegionAt(cluster, pd, "k");
    Visitor store(cluster, DoorOf(cluster, found.leader().store_id()));
    kvrpcpb::RawBatchPutRequest put;
    kvrpcpb::RawBatchGetRequest get;
    kvrpcpb::RawScanRequest scan;
    *put.mutable_context() = *get.mutable_context() = *scan.mutable_context() = ContextOf(found);
    for (int i = 0; i < 20'000; ++i) {
      put.add_pairs()->set_key(std::to_string(i));
      get.add_keys(std::to_string(i));
    }
    CHECK(store.Ask<kvrpcpb::RawBatchPutResponse>("/tikvpb.Tikv/RawBatchPut", put).ShortDebugString() == "");
    CHECK(store.Ask<kvrpcpb::RawBatchGetResponse>("/tikvpb.Tikv/RawBatchGet", get).pairs_size() == 20'000);
    get.add_keys("");
    CHECK(store.Ask<kvrpcpb::RawBatchGetResponse>("/tikvpb.Tikv/RawBatchGet", get).has_region_error());
    scan.set_cf("other");
    const auto refused = store.Ask<kvrpcpb::RawScanResponse>("/tikvpb.Tikv/RawScan", scan);
    CHECK(refused.region_error().message().find("column family") != std::string::npos);
  });
}

TEST_CASE("TiKV's keys: borders are those that each kind of client knows") {
  const TikvKeys raw(TikvApi::kRaw);
  const TikvKeys transactional(TikvApi::kTransactional);
  const Bytes raw_row = RowKey(KeyMode::kRaw, Keyspace(), "k");
  const Bytes transactional_row = RowKey(KeyMode::kTransactional, Keyspace(), "k");
  CHECK(*raw.Row("k") == raw_row);
  CHECK(*transactional.Row(Memcomparable("k")) == transactional_row);
  CHECK(raw.Border(raw_row) == "k");
  CHECK(transactional.Border(transactional_row) == Memcomparable("k"));
  CHECK(raw.Border(transactional_row).empty());
  CHECK(transactional.Border(Memcomparable("x")).empty());
  CHECK(transactional.Row("k").code() == StatusCode::kInvalidArgument);
}

}  // namespace orrery
