#include <cstdlib>

#include "api/keys/keys.h"
#include "api/limits.h"
#include "tests/cluster/tikv/routing_client.h"

// TiKV's clients may ask for a whole region at once, though a region may be larger than any response.

namespace orrery::tikv_scene {
namespace {

constexpr int kValues = 30;
constexpr size_t kValueBytes = size_t{4} << 20;
static_assert(kValues * kValueBytes > kAnswerBytesMax);

Bytes KeyOf(int number) {
  return "k" + std::to_string(100 + number);
}

void WithOneReplica(const std::function<void(RoutingClient&)>& story, bool compresses = false) {
  const auto tune = [compresses](StoreOptions& options) { options.engine.compress = compresses; };
  Cluster cluster({.placement = true, .replicas = 1, .tikv_doors = true, .tune = tune});
  CHECK(cluster.Run([&](KvClient& kv, AdminClient& admin) {
    REQUIRE(cluster.Initialise(admin).ok());
    REQUIRE(kv.Put("first", "1", Deadline::After(cluster.Now(), seconds(30))).ok());
    RoutingClient client(cluster);
    story(client);
  }));
  CHECK(cluster.watch().violations().empty());
}

void PutRaw(RoutingClient& client, const Bytes& key) {
  kvrpcpb::RawPutRequest put;
  put.mutable_context()->set_api_version(kvrpcpb::V2);
  put.set_key(PlainKey(KeyMode::kRaw, Keyspace(), key));
  put.set_value(Bytes(kValueBytes, 'v'));
  REQUIRE(client.AskStore<kvrpcpb::RawPutResponse>("RawPut", Memcomparable(put.key()), put).error().empty());
}

/// Scans the keys of KeyOf as clients do, with one request for each region. Returns the pairs of each response.
template <class Response, class Request>
std::vector<int> ScanByRegions(RoutingClient& client, KeyMode mode, const std::string& method, Request scan,
                               const std::function<int(const Response&)>& pairs_of) {
  scan.mutable_context()->set_api_version(kvrpcpb::V2);
  scan.set_end_key(PlainKey(mode, Keyspace(), "l"));
  scan.set_limit(kValues);
  std::vector<int> responses;
  for (int read = 0; read < kValues; read += responses.back()) {
    scan.set_start_key(PlainKey(mode, Keyspace(), KeyOf(read)));
    responses.push_back(pairs_of(client.AskStore<Response>(method, Memcomparable(scan.start_key()), scan)));
    REQUIRE(responses.back() > 0);
  }
  return responses;
}

TEST_CASE("Large answers: a raw scan of a region that no response holds succeeds after a split") {
  WithOneReplica([](RoutingClient& client) {
    for (int i = 0; i < kValues; ++i) PutRaw(client, KeyOf(i));
    const auto pairs_of = [](const kvrpcpb::RawScanResponse& response) { return response.kvs_size(); };
    const std::vector<int> responses =
        ScanByRegions<kvrpcpb::RawScanResponse>(client, KeyMode::kRaw, "RawScan", kvrpcpb::RawScanRequest(), pairs_of);
    REQUIRE(responses.size() == 2);
    CHECK(responses[0] + responses[1] == kValues);
    CHECK(std::abs(responses[0] - responses[1]) <= 2);  // A border is found to within one key.
  });
}

TEST_CASE("Large answers: so does a transactional scan") {
  WithOneReplica([](RoutingClient& client) {
    for (int i = 0; i < kValues; ++i) client.CommitKey(Keyspace(), KeyOf(i), Bytes(kValueBytes, 'v'));
    kvrpcpb::ScanRequest scan;
    scan.set_version(client.Now());
    const auto pairs_of = [](const kvrpcpb::ScanResponse& response) {
      return response.has_error() ? 0 : response.pairs_size();
    };
    CHECK(ScanByRegions<kvrpcpb::ScanResponse>(client, KeyMode::kTransactional, "KvScan", scan, pairs_of).size() == 2);
  });
}

TEST_CASE("Large answers: a region is split also if compression makes it look small") {
  const auto story = [](RoutingClient& client) {
    for (int i = 0; i < kValues; ++i) PutRaw(client, KeyOf(i));
    const auto pairs_of = [](const kvrpcpb::RawScanResponse& response) { return response.kvs_size(); };
    const std::vector<int> responses =
        ScanByRegions<kvrpcpb::RawScanResponse>(client, KeyMode::kRaw, "RawScan", kvrpcpb::RawScanRequest(), pairs_of);
    CHECK(responses.size() == 2);
  };
  WithOneReplica(story, true);
}

TEST_CASE("Large answers: asking for one key many times is refused, and splits nothing") {
  WithOneReplica([](RoutingClient& client) {
    for (const int i : {0, 1}) PutRaw(client, KeyOf(i));
    const Bytes key = PlainKey(KeyMode::kRaw, Keyspace(), KeyOf(0));
    const uint64_t version = client.Locate(Memcomparable(key)).region().region_epoch().version();
    kvrpcpb::RawBatchGetRequest get;
    get.mutable_context()->set_api_version(kvrpcpb::V2);
    for (int i = 0; i < kValues; ++i) get.add_keys(key);
    const auto refused = client.AskStore<kvrpcpb::RawBatchGetResponse>("RawBatchGet", Memcomparable(key), get);
    CHECK(refused.region_error().message().find("ask for fewer pairs") != std::string::npos);
    CHECK(client.Locate(Memcomparable(key)).region().region_epoch().version() == version);
  });
}

}  // namespace
}  // namespace orrery::tikv_scene
