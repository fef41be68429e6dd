#include <doctest/doctest.h>

#include <algorithm>

#include "api/keys/keys.h"
#include "api/service.h"
#include "faults/inject/message_filters.h"
#include "runtime/rpc/rpc_client.h"
#include "tests/cluster/cluster_fixture.h"

// Stories about raw data: with our own client, and with messages as others send them.

namespace orrery {
namespace {

constexpr uint64_t kNewRegion = 10;

/// Asks the leader as a client of another make does, which knows the first region as it was founded.
class Stranger {
 public:
  explicit Stranger(Cluster& cluster) : cluster_(cluster), leader_(cluster.AwaitLeader()) {}

  template <class Response, class Request>
  Response Ask(StoreMethod method, Request request) {
    kvrpcpb::Context& context = *request.mutable_context();
    if (context.region_id() == 0) context.set_region_id(kFirstRegion.value());
    if (!context.has_region_epoch()) context.mutable_region_epoch()->set_version(1);
    Response response;
    cluster_.Run([&](KvClient&, AdminClient& admin) {
      const Result<Bytes> answer = admin.rpc().Call(Endpoint{NodeIdOf(leader_)}, method, request.SerializeAsString(),
                                                    Deadline::After(cluster_.Now(), seconds(20)));
      REQUIRE_MESSAGE(answer.ok(), answer.status().ToString());
      REQUIRE(response.ParseFromString(*answer));
    });
    return response;
  }

 private:
  Cluster& cluster_;
  StoreId leader_;
};

kvrpcpb::RawPutRequest PutOf(const Bytes& key, const Bytes& value) {
  kvrpcpb::RawPutRequest put;
  put.set_key(key);
  put.set_value(value);
  return put;
}

void SplitAt(Cluster& cluster, const Bytes& user_key) {
  cluster.Run([&](KvClient&, AdminClient& admin) {
    const Bytes row = RowKey(KeyMode::kRaw, Keyspace(), user_key);
    REQUIRE(admin.Split(row, RegionId(kNewRegion), Deadline::After(cluster.Now(), seconds(30))).ok());
  });
}

TEST_CASE("Raw: what a client must not send is refused by name, whatever its library checked") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  Stranger stranger(cluster);
  const auto put_error = [&](const kvrpcpb::RawPutRequest& put) {
    return stranger.Ask<kvrpcpb::RawPutResponse>(StoreMethod::kRawPut, put).error();
  };
  CHECK(put_error(PutOf("", "v")) == "key is empty");
  CHECK(put_error(PutOf(Bytes(4097, 'k'), "v")).substr(0, 18) == "key has 4097 bytes");
  CHECK(put_error(PutOf("k", Bytes((8 << 20) + 1, 'v'))).substr(0, 23) == "value has 8388609 bytes");
  kvrpcpb::RawPutRequest put = PutOf("k", "v");
  put.set_cf("nonsense");
  CHECK(put_error(put).find("\"nonsense\"") != std::string::npos);
  put = PutOf("k", "v");
  put.set_ttl(UINT64_MAX);
  CHECK(put_error(put).substr(0, 6) == "ttl is");
  put = PutOf("k", "v");
  put.mutable_context()->mutable_write_name()->set_number(3);
  put.mutable_context()->mutable_write_name()->set_lowest_unanswered(4);
  CHECK(put_error(put).find("lowest unanswered number is 4") != std::string::npos);
  put = PutOf("k", "v");
  put.mutable_context()->set_api_version(kvrpcpb::APIVersion::V2);
  CHECK(put_error(put).find("keyspace") != std::string::npos);
  kvrpcpb::RawBatchPutRequest batch;
  for (int i = 0; i < 3; ++i) *batch.add_pairs()->mutable_key() = "k";
  batch.add_ttls(1);
  batch.add_ttls(1);
  const auto batch_answer = stranger.Ask<kvrpcpb::RawBatchPutResponse>(StoreMethod::kRawBatchPut, batch);
  CHECK(batch_answer.error() == "batch has 3 pairs and 2 ttls");
  kvrpcpb::RawBatchGetRequest gets;
  gets.add_keys("");
  const auto got = stranger.Ask<kvrpcpb::RawBatchGetResponse>(StoreMethod::kRawBatchGet, gets);
  CHECK(got.pairs(0).error().abort() == "key is empty");
  CHECK(cluster.Get("k") == "<none>");
}

TEST_CASE("Raw: who asks the wrong store, region or cluster is told the right one") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  Stranger stranger(cluster);
  const auto error = [&](const kvrpcpb::RawPutRequest& put) {
    return stranger.Ask<kvrpcpb::RawPutResponse>(StoreMethod::kRawPut, put).region_error();
  };
  kvrpcpb::RawPutRequest put = PutOf("k", "v");
  put.mutable_context()->set_region_id(77);
  CHECK(error(put).region_not_found().region_id() == 77);
  put = PutOf("k", "v");
  put.mutable_context()->set_region_id(kPdRegion.value());
  CHECK(error(put).has_region_not_found());
  put = PutOf("k", "v");
  put.mutable_context()->mutable_peer()->set_store_id(99);
  CHECK(error(put).store_not_match().actual_store_id() == cluster.AwaitLeader().value());
  put = PutOf("k", "v");
  put.mutable_context()->mutable_peer()->set_id(99);
  CHECK(error(put).has_mismatch_peer_id());
  put = PutOf("k", "v");
  put.mutable_context()->set_cluster_id(99);
  CHECK(error(put).message().find("cluster 99") != std::string::npos);
  CHECK(cluster.Get("k") == "<none>");
}

TEST_CASE("Raw: a client of API V1 sees bare keys, and after a split both regions with bare borders") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  Stranger stranger(cluster);
  for (const char* key : {"a", "m", "z"}) {
    CHECK(stranger.Ask<kvrpcpb::RawPutResponse>(StoreMethod::kRawPut, PutOf(key, key)).region_error().message() == "");
  }
  SplitAt(cluster, "m");
  kvrpcpb::RawScanRequest scan;
  scan.set_limit(10);
  const auto moved = stranger.Ask<kvrpcpb::RawScanResponse>(StoreMethod::kRawScan, scan).region_error();
  REQUIRE(moved.epoch_not_match().current_regions_size() == 2);
  CHECK(moved.epoch_not_match().current_regions(0).id() == kNewRegion);
  CHECK(moved.epoch_not_match().current_regions(0).start_key() == "");
  CHECK(moved.epoch_not_match().current_regions(0).end_key() == "m");
  CHECK(moved.epoch_not_match().current_regions(1).start_key() == "m");
  CHECK(moved.epoch_not_match().current_regions(1).end_key() == "");
  scan.mutable_context()->mutable_region_epoch()->set_version(2);
  auto rows = stranger.Ask<kvrpcpb::RawScanResponse>(StoreMethod::kRawScan, scan);
  REQUIRE(rows.kvs_size() == 2);
  CHECK(rows.kvs(0).key() == "m");
  scan.set_reverse(true);
  rows = stranger.Ask<kvrpcpb::RawScanResponse>(StoreMethod::kRawScan, scan);
  REQUIRE(rows.kvs_size() == 2);
  CHECK(rows.kvs(0).key() == "z");
}

TEST_CASE("Raw: batches, checksums and deletions of ranges go over regions") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  std::vector<KeyValue> pairs;
  for (uint64_t i = 0; i < 3000; ++i) {
    pairs.push_back({.key = "key" + std::to_string(10000 + i), .value = std::to_string(i)});
  }
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const auto deadline = [&] { return Deadline::After(cluster.Now(), seconds(30)); };
    REQUIRE(kv.BatchPut(pairs, deadline()).ok());
  });
  const auto checksum = [&] {
    Result<RangeChecksum> sum = RangeChecksum();
    cluster.Run([&](KvClient& kv, AdminClient&) {
      sum = kv.Checksum("", std::nullopt, Deadline::After(cluster.Now(), seconds(30)));
    });
    REQUIRE(sum.ok());
    return *sum;
  };
  const RangeChecksum whole = checksum();
  CHECK(whole.pairs == 3000);
  SplitAt(cluster, "key11500");
  CHECK(checksum() == whole);
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const auto deadline = [&] { return Deadline::After(cluster.Now(), seconds(30)); };
    const auto values = kv.BatchGet({"key12999", "none", "key10000", "key12999"}, deadline());
    REQUIRE(values.ok());
    CHECK(*values == std::vector<std::optional<Bytes>>{"2999", std::nullopt, "0", "2999"});
    CHECK(kv.DeleteRange("key10001", "key12999", deadline()).ok());
    const Result<ScanResponse> left = kv.Scan({.start = ""}, deadline());
    REQUIRE(left.ok());
    CHECK(left->pairs == std::vector<KeyValue>{{"key10000", "0"}, {"key12999", "2999"}});
    CHECK(kv.BatchDelete({"key10000", "key12999", "none"}, deadline()).ok());
    CHECK(kv.Scan({.start = ""}, deadline())->pairs.empty());
  });
  CHECK(checksum() == RangeChecksum());
}

TEST_CASE("Raw: a checksum is what the protocol says: CRC-64/XZ of key and value") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("12345", "6789").ok());  // The check value of every catalogue of CRCs.
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const Result<RangeChecksum> sum = kv.Checksum("", std::nullopt, Deadline::After(cluster.Now(), seconds(30)));
    REQUIRE(sum.ok());
    CHECK(*sum == RangeChecksum{.checksum = 0x995DC9BBDF1939FA, .pairs = 1, .bytes = 9});
  });
}

TEST_CASE("Raw: a leader that got a write by a snapshot recognises its repetition") {
  Cluster cluster({.tune = [](StoreOptions& options) {
    options.region.log_entries_max = 2;
    options.region.log_entries_min = 0;
  }});
  REQUIRE(cluster.Initialise().ok());
  const StoreId behind(3);
  cluster.Crash(behind);
  kvrpcpb::RawPutRequest put = PutOf("a", "first");
  kvrpcpb::WriteName& name = *put.mutable_context()->mutable_write_name();
  name.set_opened_ms(UINT32_MAX * uint64_t{1000});
  name.set_number(1);
  name.set_lowest_unanswered(1);
  const auto send = [&] {
    const auto response = Stranger(cluster).Ask<kvrpcpb::RawPutResponse>(StoreMethod::kRawPut, put);
    CHECK(response.ShortDebugString() == "");
  };
  send();
  CHECK(cluster.Get("a") == "first");
  REQUIRE(cluster.Put("a", "second").ok());
  cluster.PutMany(0, 40);
  cluster.world().RunFor(seconds(5));  // The logs are compacted.
  cluster.Boot(behind);
  cluster.world().RunFor(seconds(2));
  REQUIRE(cluster.watch().snapshots() > 0);
  cluster.Run([&](KvClient&, AdminClient& admin) {
    CHECK(admin.TransferLeader(behind, Deadline::After(cluster.Now(), seconds(5))).ok());
  });
  cluster.world().RunFor(seconds(1));
  REQUIRE(cluster.AwaitLeader() == behind);
  send();
  CHECK(cluster.Get("a") == "second");
}

TEST_CASE("Raw: a deletion of a range that is repeated later deletes nothing that came since") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  Stranger stranger(cluster);
  kvrpcpb::RawDeleteRangeRequest request;
  kvrpcpb::WriteName& name = *request.mutable_context()->mutable_write_name();
  name.set_opened_ms(UINT32_MAX * uint64_t{1000});
  name.set_number(1);
  name.set_lowest_unanswered(1);
  REQUIRE(cluster.Put("a", "1").ok());
  CHECK_FALSE(stranger.Ask<kvrpcpb::RawDeleteRangeResponse>(StoreMethod::kRawDeleteRange, request).more());
  CHECK(cluster.Get("a") == "<none>");
  REQUIRE(cluster.Put("a", "2").ok());
  // Nobody remembers how far the first one came, so the client is to go on from the beginning, under a new number.
  const auto again = stranger.Ask<kvrpcpb::RawDeleteRangeResponse>(StoreMethod::kRawDeleteRange, request);
  CHECK(again.more());
  CHECK(again.next_key() == "");
  CHECK(cluster.Get("a") == "2");
}

TEST_CASE("Raw: BatchScan returns one page per range, in the order of the requests, across regions") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  for (const Bytes key : {"a", "b", "c", "x", "y"}) REQUIRE(cluster.Put(key, key + "!").ok());
  SplitAt(cluster, "m");
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const Deadline deadline = Deadline::After(cluster.Now(), seconds(30));
    const Result<std::vector<ScanResponse>> pages = kv.BatchScan({{.start = "c", .end = "y"},
                                                                  {.start = "a", .limit = 2},
                                                                  {.start = "d", .end = "e"},
                                                                  {.start = "c", .reverse = true, .keys_only = true}},
                                                                 deadline);
    REQUIRE(pages.ok());
    REQUIRE(pages->size() == 4);
    using Pairs = std::vector<KeyValue>;
    CHECK(pages->at(0).pairs == Pairs{{"c", "c!"}, {"x", "x!"}});
    CHECK_FALSE(pages->at(0).more);
    CHECK(pages->at(1).pairs == Pairs{{"a", "a!"}, {"b", "b!"}});
    CHECK(pages->at(1).more);
    CHECK(pages->at(2).pairs.empty());
    CHECK(pages->at(3).pairs == Pairs{{"y", ""}, {"x", ""}, {"c", ""}});

    CHECK(kv.BatchScan({}, deadline).value().empty());
    CHECK(kv.BatchScan({{.start = "a"}, {.start = "a", .limit = 0}}, deadline).code() == StatusCode::kInvalidArgument);
  });
}

TEST_CASE("Raw: a value lives as long as it was told, is gone for everybody then, and leaves the disk") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  cluster.world().RunFor(seconds(6));  // Past the first sweep, so that a reader is the first to meet the expired row.
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const auto deadline = [&] { return Deadline::After(cluster.Now(), seconds(30)); };
    REQUIRE(kv.Put("brief", "1", deadline(), 3).ok());
    REQUIRE(kv.Put("lasting", "2", deadline()).ok());
    REQUIRE(kv.CompareAndSwap("swapped", std::nullopt, "3", deadline(), 3).ok());
    const Result<TimeToLive> brief = kv.GetTtl("brief", deadline());
    REQUIRE(brief.ok());
    CHECK(brief->found);
    CHECK(brief->seconds >= 1);
    CHECK(brief->seconds <= 4);
    CHECK(kv.GetTtl("lasting", deadline())->found);
    CHECK(kv.GetTtl("lasting", deadline())->seconds == 0);
    CHECK_FALSE(kv.GetTtl("none", deadline())->found);
  });
  CHECK(cluster.Get("brief") == "1");
  cluster.world().RunFor(seconds(6));
  CHECK(cluster.Get("brief") == "<none>");
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const auto deadline = [&] { return Deadline::After(cluster.Now(), seconds(30)); };
    const Result<ScanResponse> rows = kv.Scan({.start = ""}, deadline());
    REQUIRE(rows.ok());
    CHECK(rows->pairs == std::vector<KeyValue>{{"lasting", "2"}});
    CHECK(kv.CompareAndSwap("brief", std::nullopt, "4", deadline())->swapped);
  });
  CHECK(cluster.ProbeCount("server.raw.logs_time_first") > 0);
  // The row that nobody asks for goes as well.
  cluster.world().RunFor(seconds(90));
  CHECK(cluster.ProbeCount("kv.write.removes_expired") > 0);
  const Result<ChecksumResponse> state = cluster.Checksum(StoreId(1));
  REQUIRE(state.ok());
  CHECK(state->pairs == 2);
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Raw: a store reports no TTL until it has received the cluster time") {
  Cluster cluster({.placement = true});
  REQUIRE(cluster.Initialise().ok());
  const auto deadline = [&] { return Deadline::After(cluster.Now(), seconds(15)); };
  cluster.Run([&](KvClient& kv, AdminClient&) { REQUIRE(kv.Put("k", "v", deadline(), 1000).ok()); });
  const sim::NodeSet stores = {NodeId(1), NodeId(2), NodeId(3)};
  cluster.world().Filter(stores, stores, faults::DropRegion(kPdRegion));
  for (const NodeId store : stores) cluster.world().Restart(store, sim::CrashKind::kProcessKill);
  cluster.world().RunFor(seconds(5));
  kvrpcpb::RawGetKeyTTLRequest request;
  request.set_key("k");
  const auto response = Stranger(cluster).Ask<kvrpcpb::RawGetKeyTTLResponse>(StoreMethod::kRawGetKeyTtl, request);
  CHECK(response.ttl() == 0);
  CHECK(response.region_error().message().find("has not received the cluster time") != std::string::npos);
  cluster.world().HealNetwork();
  cluster.Run([&](KvClient& kv, AdminClient&) { CHECK(kv.GetTtl("k", deadline()).value().seconds > 900); });
}

}  // namespace
}  // namespace orrery
