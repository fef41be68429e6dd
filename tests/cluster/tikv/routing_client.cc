#include "tests/cluster/tikv/routing_client.h"

#include "api/timestamp.h"

namespace orrery::tikv_scene {

RoutingClient::Answer RoutingClient::Send(uint64_t store, const std::string& port, const std::string& path,
                                          const std::vector<Bytes>& requests, size_t answers) {
  const std::string address = cluster_.world().NameOf(NodeIdOf(StoreId(store))) + port;
  Visitor& connection = connections_.try_emplace(address, cluster_, address).first->second;
  GrpcTestClient::Headers all = headers;
  all.emplace_back("grpc-timeout", "5S");
  const int32_t call = connection.client.Open(path, all);
  for (const Bytes& request : requests) connection.client.Send(call, request);
  connection.client.HalfClose(call);
  // Await gives up after 20 s, but a feed that a lock holds back says so only after 30 s.
  const bool waits_twice = path == "/watchpb.Feed/Watch";
  if (!connection.Await(call, answers) && !(waits_twice && connection.Await(call, answers))) {
    connections_.erase(address);
    return {};
  }
  Answer answer{.status = "0", .messages = connection.client.TakeMessages(call)};
  if (connection.client[call].over) {
    answer.status = connection.client[call].headers.at("grpc-status");
    connection.client.Forget(call);
  } else {
    connection.client.Cancel(call);
  }
  return answer;
}

RoutingClient::Answer RoutingClient::AskPd(const std::string& path, const std::vector<Bytes>& requests,
                                           const std::string& port, size_t answers) {
  for (int attempt = 0;; Backoff(++attempt, path)) {
    Answer answer = Send(pd_leader_, port, path, requests, answers);
    if (!answer.status.empty() && answer.status != "14") return answer;
    pd_leader_ = pd_leader_ % kStores + 1;
  }
}

uint64_t RoutingClient::Now() {
  const auto time = AskPd("/pdpb.PD/GetMinTS", {""}).As<pdpb::GetMinTSResponse>().timestamp();
  return MakeTimestamp(static_cast<uint64_t>(time.physical()), static_cast<uint64_t>(time.logical())).value();
}

pdpb::GetRegionResponse RoutingClient::Locate(const Bytes& row) {
  pdpb::GetRegionRequest request;
  request.set_region_key(row);
  for (int attempt = 0;; Backoff(++attempt, "the leader for " + Printable(row))) {
    auto found = AskPd("/pdpb.PD/GetRegion", {request.SerializeAsString()}).As<pdpb::GetRegionResponse>();
    if (found.leader().store_id() != 0) return found;
  }
}

void RoutingClient::Sleep(Duration span) {
  cluster_.world().RuntimeOf(kClientNode).scheduler.SleepFor(span);
}

void RoutingClient::Backoff(int attempt, const std::string& what) {
  constexpr int kAttemptsMax = 60;
  if (attempt == kAttemptsMax) FAIL(Bytes("gave up on " + what));
  Sleep(milliseconds(20) * attempt);
}

void RoutingClient::CommitKey(Keyspace keyspace, const Bytes& key, const Bytes& value) {
  const Bytes plain = PlainKey(KeyMode::kTransactional, keyspace, key);
  kvrpcpb::PrewriteRequest prewrite;
  prewrite.mutable_context()->set_api_version(kvrpcpb::V2);
  prewrite.set_start_version(Now());
  prewrite.set_primary_lock(plain);
  prewrite.add_mutations()->set_key(plain);
  prewrite.mutable_mutations(0)->set_value(value);
  REQUIRE(AskStore<kvrpcpb::PrewriteResponse>("KvPrewrite", Memcomparable(plain), prewrite).errors().empty());
  kvrpcpb::CommitRequest commit;
  *commit.mutable_context() = prewrite.context();
  commit.set_start_version(prewrite.start_version());
  commit.set_commit_version(Now());
  commit.add_keys(plain);
  REQUIRE_FALSE(AskStore<kvrpcpb::CommitResponse>("KvCommit", Memcomparable(plain), commit).has_error());
}

kvrpcpb::GetResponse RoutingClient::ReadKey(Keyspace keyspace, const Bytes& key, uint64_t version) {
  kvrpcpb::GetRequest get;
  get.mutable_context()->set_api_version(kvrpcpb::V2);
  get.set_key(PlainKey(KeyMode::kTransactional, keyspace, key));
  get.set_version(version);
  return AskStore<kvrpcpb::GetResponse>("KvGet", Memcomparable(get.key()), get);
}

}  // namespace orrery::tikv_scene
