#include <doctest/doctest.h>

#include <map>

#include "runtime/rpc/rpc_frame.h"
#include "tests/cluster/redis_leader_scene.h"

namespace orrery {
namespace {

/// Counts the requests that `senders` send to stores 1 to 3, by method. A bundle counts once, under its calls' method.
class RequestCounter {
 public:
  RequestCounter(sim::World& world, const sim::NodeSet& senders) {
    const auto count = [this](Channel channel, const Bytes& message) {
      const std::vector<ByteView> frames = RpcFramesIn(message);
      const Result<RpcRequestFrame> first = DecodeRpcRequest(frames.front());
      if (channel != Channel::kRpc || !first.ok()) return true;
      ++requests[first->method];
      calls[first->method] += frames.size();
      return true;
    };
    world.Filter(senders, {NodeId(1), NodeId(2), NodeId(3)}, count, sim::Symmetry::kOneWay);
  }

  void Reset() {
    requests.clear();
    calls.clear();
  }

  std::map<RpcMethod, size_t> requests;
  std::map<RpcMethod, size_t> calls;
};

TEST_CASE("Request counts: a commit of ten keys in ten regions on three stores takes eight requests") {
  Cluster cluster({.placement = true});
  RequestCounter counter(cluster.world(), {NodeId(kClientNodeBit | 1)});
  TellWith(cluster, [&](const TransactionScene& scene) {
    scene.runtime.scheduler.SleepFor(seconds(10));
    const auto key = [](uint64_t i) { return "key" + std::to_string(i); };
    AdminClient admin(scene.runtime, scene.rpc, scene.kv);
    for (uint64_t i = 1; i < 10; ++i)
      REQUIRE(admin.Split(TxnRow(key(i)), RegionId(900 + i), scene.In(seconds(30))).ok());
    scene.runtime.scheduler.SleepFor(minutes(2));  // The placement driver spreads the leaders.
    // The first round teaches the client who leads.
    for (int round = 0; round < 2; ++round) {
      counter.Reset();
      const Deadline deadline = scene.In(seconds(30));
      const auto transaction = scene.transactions.Begin({}, deadline).value();
      for (uint64_t i = 0; i < 10; ++i) REQUIRE(transaction->Put(key(i), "value", deadline).ok());
      REQUIRE(transaction->Commit(deadline).ok());
      REQUIRE(scene.transactions.Settle(deadline));
    }
    CHECK(counter.calls[StoreMethod::kKvPrewrite] == 10);
    CHECK(counter.requests == std::map<RpcMethod, size_t>{{PdMethod::kTimestamps, 2},
                                                          {StoreMethod::kKvPrewrite, 3},
                                                          {StoreMethod::kKvCommit, 3}});
  });
}

TEST_CASE("Request counts: the Redis commands that a store forwards in one turn travel together, and fail alone") {
  constexpr size_t kClients = 16;
  LeaderScene scene;
  RequestCounter counter(scene.cluster.world(), {NodeId(1), NodeId(2), NodeId(3)});
  scene.Tell([&] {
    std::vector<RedisVisit> visits;
    for (size_t i = 0; i < kClients; ++i) {
      CHECK(scene.Ask(visits.emplace_back(scene.Connect(scene.follower)), {{"GET", "k"}}) == "0");
    }
    counter.Reset();
    for (RedisVisit& visit : visits)
      REQUIRE(visit.Send({{&visit == &visits[3] ? "HGETALL" : "GET", "k"}}, scene.In()).ok());
    for (RedisVisit& visit : visits) {
      CHECK(scene.Reply(visit).find(&visit == &visits[3] ? "WRONGTYPE" : "0") != std::string::npos);
    }
    CHECK(counter.calls[RedisMethod::kForward] == kClients);
    CHECK(counter.requests[RedisMethod::kForward] == 1);

    // Writes take a second request, which carries their permissions.
    counter.Reset();
    for (size_t i = 0; i < kClients; ++i)
      REQUIRE(visits[i].Send({{"SET", "k" + std::to_string(i), "v"}}, scene.In()).ok());
    for (RedisVisit& visit : visits) CHECK(scene.Reply(visit) == "OK");
    CHECK(counter.calls[RedisMethod::kForward] == 2 * kClients);
    CHECK(counter.requests[RedisMethod::kForward] == 2);
  });
}

}  // namespace
}  // namespace orrery
