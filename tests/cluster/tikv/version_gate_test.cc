#include "api/fence.h"
#include "api/keys/keys.h"
#include "api/proto/backuppb.pb.h"
#include "api/proto/feedpb.pb.h"
#include "api/protocol/resp/redis_visit.h"
#include "tests/cluster/tikv/pd_test_cluster.h"

// What a store answers to requests that need a later cluster version than the one it is prepared for.
namespace orrery::faults {
namespace {

/// Asks a store about a region with keys. True if it sends the client elsewhere.
template <class Response, class Request>
bool IsRegionNotFound(ClientHost& host, StoreId store, StoreMethod method, Request request) {
  request.mutable_context()->set_region_id(kFirstRegion.value() + 1);
  const Result<Bytes> answer =
      host.rpc().Call(Endpoint{NodeIdOf(store)}, method, request.SerializeAsString(), host.DeadlineIn(seconds(1)));
  Response response;
  return answer.ok() && response.ParseFromString(*answer) && response.region_error().has_region_not_found();
}

std::string AskRedis(ClientHost& host, StoreId store, const RedisWords& words) {
  const Deadline deadline = host.DeadlineIn(seconds(30));
  RedisVisit visit = RedisVisit::Open(host.runtime(), "node" + ToString(store) + ":6379", deadline).value();
  REQUIRE(visit.Send({{"AUTH", SimCluster::RedisPassword()}, words}, deadline).ok());
  REQUIRE(visit.TakeAnswer(deadline).ok());
  return visit.TakeAnswer(deadline).value().ToString();
}

const std::vector<RedisWords> kRedisVersion3 = {{"HEXPIRE", "h", "100", "FIELDS", "1", "f"},
                                                {"SETRANGE", "s", "9000000", "x"},
                                                {"CONFIG", "SET", "notify-keyspace-events", "KEA"}};

TEST_CASE("Cluster version: a store that has lost its disk refuses no feature of the finalized version for good") {
  const StoreId wiped(3);
  PdTestCluster cluster(false, true);
  cluster.Finalize();
  cluster.Crash(wiped);
  cluster.WipeDisk(wiped);
  cluster.Boot(wiped);
  cluster.world().RunFor(milliseconds(300));
  std::vector<std::string> replies;
  cluster.RunClient([&](ClientHost& host) {
    kvrpcpb::RawGetRequest get;
    get.set_key("key");
    get.set_cf("lock");
    CHECK(IsRegionNotFound<kvrpcpb::RawGetResponse>(host, wiped, StoreMethod::kRawGet, get));
    kvrpcpb::RawScanRequest scan;
    scan.set_cf("lock");
    CHECK(IsRegionNotFound<kvrpcpb::RawScanResponse>(host, wiped, StoreMethod::kRawScan, scan));
    feedpb::ChangesRequest changes;
    changes.add_questions();
    CHECK(IsRegionNotFound<feedpb::ChangesResponse>(host, wiped, StoreMethod::kChanges, changes));
    backuppb::FenceRequest fence;
    const KeySpan rows{.begin = RowKey(KeyMode::kRaw, Keyspace(), "a"), .end = RowKey(KeyMode::kRaw, Keyspace(), "b")};
    Encoder encoder(*fence.mutable_change());
    EncodeFence({.job = 1, .source = "test", .ranges = {rows}}, encoder);
    CHECK(IsRegionNotFound<backuppb::FenceResponse>(host, wiped, StoreMethod::kFence, fence));
    CHECK(AskRedis(host, StoreId(1), {"HSET", "h", "f", "v"}) == "1");
    for (const RedisWords& words : kRedisVersion3) replies.push_back(AskRedis(host, wiped, words));
  });
  // Commands on keys are forwarded to their leader.
  CHECK(replies ==
        std::vector<std::string>{"[1]", "9000001",
                                 "TRYAGAIN The command had no effect: this store has not joined the cluster yet"});
}

TEST_CASE("Cluster version: a registered store refuses features of a version that is not finalized") {
  PdTestCluster cluster(false, true);
  cluster.RunClient([&](ClientHost& host) {
    CHECK(AskRedis(host, StoreId(1), {"HSET", "h", "f", "v"}) == "1");
    for (const RedisWords& words : kRedisVersion3) {
      CHECK(AskRedis(host, StoreId(3), words).find("orrery ctl upgrade finalize") != std::string::npos);
    }
  });
}

}  // namespace
}  // namespace orrery::faults
