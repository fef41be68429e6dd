#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <set>

#include "api/methods.h"
#include "api/protocol/resp/redis_visit.h"
#include "client/pd_client.h"
#include "client/testing/fake_store.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/cluster_storage.h"
#include "server/redis/cluster/coordination.h"
#include "server/redis/session/service.h"
#include "sim/world.h"

// The work that commands cost when many clients, at one store or several, use the same keys. All times are virtual.

namespace orrery::testing {
namespace {

constexpr StoreId kDataStore{1};
constexpr std::array<uint64_t, 3> kServers = {2, 3, 4};
constexpr NodeId kClients{kClientNodeBit | 1};

/// Holds the data. It runs no Redis commands, so the servers use requests.
class DataNode final : public Node {
 public:
  DataNode(Runtime& runtime, FakeCluster& cluster) : store_(runtime, cluster), pushes_(runtime, store_.server()) {}
  void RequestStop() override {}

 private:
  FakeStore store_;
  RedisPushLog pushes_;
};

class RedisServerNode final : public Node {
 public:
  RedisServerNode(Runtime& runtime, NodeId self, bool earlier_release, bool redelivers)
      : transport_(RpcEnvironment::Of(runtime)),
        server_(transport_),
        rpc_(transport_),
        pd_(runtime, rpc_, {kDataStore}) {
    if (!earlier_release) coordination_.emplace(runtime, self, rpc_, server_);
    service_.emplace(RedisService::Parts{
        .runtime = runtime,
        .storage = NewClusterRedisStorage(runtime, rpc_, pd_, {kDataStore}),
        .address = "0.0.0.0:6379",
        .redeliver_prefixes = redelivers ? std::vector<std::string>{"jobs"} : std::vector<std::string>(),
        .coordination = coordination_ ? &*coordination_ : nullptr,
        .sweeps = &sweeps_});
    REQUIRE(service_->Open().ok());
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcServer server_;
  RpcClient rpc_;
  PdClient pd_;
  std::optional<RedisCoordination> coordination_;
  RedisSweepCounts sweeps_;  ///< As on a store, the service does not sweep.
  std::optional<RedisService> service_;
};

class ClientsNode final : public Node {
 public:
  explicit ClientsNode(Runtime& runtime) : transport_(RpcEnvironment::Of(runtime)), rpc_(transport_) {}
  void RequestStop() override {}
  RpcClient& rpc() { return rpc_; }

 private:
  RpcTransport transport_;
  RpcClient rpc_;
};

/// Three Redis servers on one store that counts requests. Functions other than Run are for stories, and suspend.
class Stores {
 public:
  /// `earlier_release`: the server, if any, that knows nothing of turns and pushes.
  /// `redelivers`: from lists whose keys begin with "jobs".
  explicit Stores(uint64_t earlier_release = 0, bool redelivers = false) : world_(Calm()) {
    const auto add = [&](NodeId node, auto make) { world_.AddNode(node, make, {.has_engine = false}); };
    add(NodeIdOf(kDataStore), [this](Runtime& runtime) { return std::make_unique<DataNode>(runtime, cluster_); });
    for (const uint64_t server : kServers) {
      add(NodeId(server), [=](Runtime& runtime) {
        return std::make_unique<RedisServerNode>(runtime, NodeId(server), server == earlier_release, redelivers);
      });
    }
    add(kClients, [this](Runtime& runtime) {
      runtime_ = &runtime;
      auto node = std::make_unique<ClientsNode>(runtime);
      rpc_ = &node->rpc();
      return node;
    });
    world_.BootAll();
  }

  void Run(const std::function<void()>& story) {
    bool done = false;
    Task task;
    world_.RunInNode(kClients, [&](Runtime& runtime) {
      task = runtime.domain.Spawn("story", [&] {
        story();
        done = true;
      });
    });
    world_.RunUntil([&] { return done; }, minutes(10));
    CHECK(done);
  }

  sim::World& world() { return world_; }
  Deadline After(Duration span = minutes(1)) const { return Deadline::After(runtime_->clock.Now(), span); }
  bool Passed(Deadline deadline) const { return deadline.PassedAt(runtime_->clock.Now()); }
  void Sleep(Duration span) const { runtime_->scheduler.SleepFor(span); }
  RedisVisit Connect(uint64_t server) const {
    return RedisVisit::Open(*runtime_, world_.NameOf(NodeId(server)) + ":6379", After()).value();
  }
  /// The last reply as text, be it an error.
  std::string Ask(RedisVisit& visit, const RedisCommands& commands) const {
    REQUIRE(visit.Send(commands, After()).ok());
    for (size_t i = 1; i < commands.size(); ++i) REQUIRE(visit.TakeAnswer(After()).ok());
    return visit.TakeAnswer(After()).value().ToString();
  }
  std::string Ask(uint64_t server, const RedisWords& words) const {
    RedisVisit visit = Connect(server);
    return Ask(visit, RedisCommands(1, words));
  }
  RedisVisit Block(uint64_t server, const RedisWords& words) const {
    RedisVisit visit = Connect(server);
    REQUIRE(visit.Send(RedisCommands(1, words), After()).ok());
    return visit;
  }
  /// Empty: nothing came within `span`.
  std::string Reply(RedisVisit& visit, Duration span) const {
    const Result<RedisAnswer> answer = visit.TakeAnswer(After(span));
    return answer.ok() ? answer->ToString() : "";
  }
  Result<Bytes> Call(uint64_t server, RpcMethod method, const Bytes& request) const {
    return rpc_->Call(Endpoint{NodeId(server)}, method, request, After());
  }
  void Together(size_t clients, const std::function<void(size_t)>& client) const {
    TaskGroup group(runtime_->domain, "clients", clients);
    for (size_t i = 0; i < clients; ++i) group.Spawn({"client", i}, [&client, i] { client(i); });
    group.JoinAll();
  }
  /// Eight clients of each server increment one key for two seconds. Returns how often, by server.
  std::vector<int> Race(const std::vector<uint64_t>& servers, const RedisWords& command = {"INCR", "hot"}) const {
    std::vector<int> counts(servers.size());
    const Deadline end = After(seconds(2));
    Together(8 * servers.size(), [&](size_t client) {
      RedisVisit visit = Connect(servers[client % servers.size()]);
      for (; !Passed(end); ++counts[client % servers.size()]) REQUIRE(visit.Ask(command, After()).ok());
    });
    return counts;
  }

  void LosePrewriteAnswers(int count) { cluster_.lost_answers[StoreMethod::kKvPrewrite] = count; }
  void ResetCounts() { cluster_.requests.clear(); }
  int prewrites() { return cluster_.requests[StoreMethod::kKvPrewrite]; }
  int reads() { return cluster_.requests[StoreMethod::kKvGet] + cluster_.requests[StoreMethod::kKvBatchGet]; }

 private:
  static sim::WorldOptions Calm() {
    sim::WorldOptions options;
    options.choices.calm.fill(true);
    return options;
  }

  FakeCluster cluster_;
  sim::World world_;
  Runtime* runtime_ = nullptr;
  RpcClient* rpc_ = nullptr;
};

/// Longer than a notification takes, and far shorter than the time between polls.
constexpr Duration kAtOnce = milliseconds(20);

TEST_CASE("Redis stores: commands on the members of one key share transactions and reads") {
  constexpr int kClientCount = 32;
  constexpr int kRounds = 10;
  const std::vector<std::pair<std::function<RedisWords(const Bytes&)>, RedisWords>> kinds = {
      {[](const Bytes& member) {
         return RedisWords{"ZADD", "k", "NX", "1", member};
       },
       {"ZCARD", "k"}},
      {[](const Bytes& member) {
         return RedisWords{"HSET", "k", member, "v"};
       },
       {"HLEN", "k"}},
      {[](const Bytes& member) {
         return RedisWords{"SADD", "k", member};
       },
       {"SCARD", "k"}}};
  for (const auto& kind : kinds) {
    INFO(kind.second.front());
    Stores stores;
    stores.Run([&] {
      stores.Together(kClientCount, [&](size_t client) {
        RedisVisit visit = stores.Connect(2);
        for (int i = 0; i < kRounds; ++i) {
          CHECK(stores.Ask(visit, {kind.first(std::to_string(client) + "/" + std::to_string(i))}) == "1");
        }
      });
      CHECK(stores.prewrites() <= kClientCount * kRounds / 8);
      CHECK(stores.reads() <= kClientCount * kRounds / 4);
      CHECK(stores.Ask(2, kind.second) == std::to_string(kClientCount * kRounds));
    });
  }
}

TEST_CASE("Redis stores: one client's pipeline reads its records at once, and then its members") {
  Stores stores;
  stores.Run([&] {
    RedisVisit visit = stores.Connect(2);
    CHECK(stores.Ask(2, {"RPUSH", "l", "a", "b", "c", "d", "e"}) == "5");
    CHECK(stores.Ask(2, {"HSET", "h", "f", "1", "g", "2"}) == "2");
    stores.Sleep(seconds(5));
    stores.ResetCounts();
    const RedisCommands commands = {{"LPOP", "l"},
                                    {"RPOP", "l"},
                                    {"LPOP", "l"},
                                    {"HINCRBY", "h", "f", "1"},
                                    {"HINCRBY", "h", "f", "1"},
                                    {"HDEL", "h", "g"},
                                    {"HSETNX", "h", "g", "3"},
                                    {"SADD", "new", "a"},
                                    {"SADD", "new", "a", "b"},
                                    {"SADD", "h", "a"}};
    REQUIRE(visit.Send(commands, stores.After()).ok());
    for (const char* reply : {"a", "e", "b", "2", "3", "1", "1", "1", "1"}) {
      CHECK(stores.Reply(visit, seconds(1)) == reply);
    }
    CHECK(stores.Reply(visit, seconds(1)).starts_with("WRONGTYPE"));
    CHECK(stores.reads() == 2);
    CHECK(stores.prewrites() == 1);
  });
}

TEST_CASE("Redis stores: a key that three stores write by requests is shared fairly") {
  for (const RedisWords& command : {RedisWords{"INCR", "hot"}, {"EVAL", "return redis.call('incr', 'hot')", "0"}}) {
    Stores stores;
    stores.world().SlowLink({NodeId(4)}, {NodeIdOf(kDataStore)}, 4);
    stores.Run([&] {
      const std::vector<int> counts = stores.Race({2, 3, 4}, command);
      const int total = counts[0] + counts[1] + counts[2];
      CHECK(2 * std::ranges::min(counts) >= std::ranges::max(counts));
      CHECK(stores.Ask(2, {"GET", "hot"}) == std::to_string(total));
    });
  }
}

TEST_CASE("Redis stores: a long transaction succeeds in a few attempts beside short ones of another store") {
  constexpr int kJobs = 200;
  Stores stores;
  stores.Run([&] {
    RedisCommands jobs = {{"MULTI"}};
    for (int i = 0; i < kJobs; ++i) {
      jobs.push_back({"INCR", "job" + std::to_string(i)});
      jobs.push_back({"RPUSH", "queue", "job"});
    }
    jobs.push_back({"EXEC"});
    bool done = false;
    int pushes = 0;
    stores.Together(2, [&](size_t client) {
      RedisVisit visit = stores.Connect(kServers.at(client + 1));
      if (client == 0) {
        CHECK(stores.Ask(visit, jobs).starts_with("[1 "));
        done = true;
      }
      for (; !done; ++pushes) REQUIRE(visit.Ask({"RPUSH", "queue", "more"}, stores.After()).ok());
    });
    CHECK(stores.reads() - pushes <= 5 * (kJobs + 1));
    CHECK(stores.Ask(2, {"LLEN", "queue"}) == std::to_string(kJobs + pushes));
  });
}

TEST_CASE("Redis stores: malformed requests of other stores are refused") {
  Stores stores;
  stores.Run([&] {
    for (const size_t size : {3u, 12u, 100'001u}) {
      CHECK(stores.Call(2, RedisMethod::kPushes, Bytes(size, 'x')).code() == StatusCode::kCorruption);
    }
    CHECK(stores.Call(2, RedisMethod::kForward, Bytes(12, 'x')).code() == StatusCode::kCorruption);
  });
}

TEST_CASE("Redis stores: blocked clients seldom read, and are woken by a push at any store") {
  constexpr int kBlocked = 30;
  Stores stores;
  stores.Run([&] {
    std::vector<RedisVisit> blocked;
    for (int i = 0; i < kBlocked; ++i) blocked.push_back(stores.Block(2, {"BLPOP", "in" + std::to_string(i), "0"}));
    RedisVisit scores = stores.Block(2, {"BZPOPMIN", "in2", "0"});
    RedisVisit readers[] = {stores.Block(2, {"XREAD", "BLOCK", "0", "STREAMS", "x", "$"}),
                            stores.Block(2, {"XREAD", "BLOCK", "0", "STREAMS", "x", "$"})};
    stores.Sleep(seconds(1));
    stores.ResetCounts();
    stores.Sleep(seconds(10));
    CHECK(stores.reads() <= 6 * (kBlocked + 3));
    CHECK(stores.Ask(3, {"RPUSH", "in0", "a"}) == "1");
    CHECK(stores.Reply(blocked[0], kAtOnce) == "[in0 a]");
    CHECK(stores.Ask(4, {"RPUSH", "source", "b"}) == "1");
    CHECK(stores.Ask(4, {"COPY", "source", "in1"}) == "1");
    CHECK(stores.Reply(blocked[1], kAtOnce) == "[in1 b]");
    CHECK(stores.Ask(3, {"ZADD", "in2", "1", "c"}) == "1");
    CHECK(stores.Reply(scores, kAtOnce) == "[in2 c 1]");
    CHECK(stores.Ask(3, {"XADD", "x", "1-1", "f", "v"}) == "1-1");
    for (RedisVisit& reader : readers) CHECK(stores.Reply(reader, kAtOnce) == "[[x [[1-1 [f v]]]]]");
  });
}

TEST_CASE("Redis stores: a client that waits to move to a list does not take the wakeup of one that waits for it") {
  Stores stores;
  stores.Run([&] {
    const RedisVisit mover = stores.Block(2, {"BRPOPLPUSH", "first", "second", "0"});
    stores.Sleep(milliseconds(500));
    RedisVisit taker = stores.Block(2, {"BLPOP", "second", "0"});
    stores.Sleep(milliseconds(500));
    CHECK(stores.Ask(3, {"RPUSH", "second", "a"}) == "1");
    CHECK(stores.Reply(taker, kAtOnce) == "[second a]");
  });
}

TEST_CASE("Redis stores: blocked clients poll for pushes at a store of an earlier release") {
  Stores stores(3);
  stores.Run([&] {
    RedisVisit blocked = stores.Block(2, {"BLPOP", "l", "0"});
    stores.Sleep(milliseconds(500));
    CHECK(stores.Ask(3, {"RPUSH", "l", "a"}) == "1");
    CHECK(stores.Reply(blocked, milliseconds(100) + kAtOnce) == "[l a]");
  });
}

TEST_CASE("Redis stores: a push is noticed among more than the log holds, and without a link between the stores") {
  Stores stores;
  stores.Run([&] {
    RedisVisit blocked = stores.Block(2, {"BLPOP", "l", "0"});
    RedisVisit pusher = stores.Connect(3);
    RedisCommands pushes = {{"MULTI"}, {"RPUSH", "l", "a"}};
    for (int i = 0; i < 5000; ++i) pushes.push_back({"RPUSH", "other" + std::to_string(i), "a"});
    pushes.push_back({"EXEC"});
    CHECK(stores.Ask(pusher, pushes).starts_with("[1 "));
    CHECK(stores.Reply(blocked, milliseconds(100) + kAtOnce) == "[l a]");
  });
  stores.world().Partition({NodeId(2)}, {NodeId(3)});
  stores.Run([&] {
    RedisVisit blocked = stores.Block(2, {"BLPOP", "l", "0"});
    stores.Sleep(seconds(5));
    CHECK(stores.Ask(3, {"RPUSH", "l", "b"}) == "1");
    CHECK(stores.Reply(blocked, seconds(2) + kAtOnce) == "[l b]");
  });
}

/// Longer than a receipt lasts.
constexpr Duration kRedelivered = seconds(15);

TEST_CASE("Redis redelivery: what a dead store's clients have not confirmed returns once, to the end it came from") {
  Stores stores(0, true);
  std::vector<RedisVisit> consumers;
  stores.Run([&] {
    CHECK(stores.Ask(3, {"RPUSH", "jobs", "a", "b", "c", "d"}) == "4");
    CHECK(stores.Ask(3, {"RPUSH", "other", "x"}) == "1");
    for (int i = 0; i < 3; ++i) consumers.push_back(stores.Connect(2));
    CHECK(stores.Ask(consumers[0], {{"BRPOP", "jobs", "0"}}) == "[jobs d]");
    CHECK(stores.Ask(consumers[0], {{"BRPOP", "jobs", "0"}}) == "[jobs c]");
    CHECK(stores.Ask(consumers[1], {{"BLPOP", "jobs", "0"}}) == "[jobs a]");
    CHECK(stores.Ask(consumers[2], {{"BLPOP", "other", "0"}}) == "[other x]");
    stores.Sleep(4 * kRedelivered);
    CHECK(stores.Ask(3, {"LRANGE", "jobs", "0", "-1"}) == "[b]");  // Slow consumers keep theirs.
  });
  stores.world().Crash(NodeId(2), sim::CrashKind::kPowerLoss);
  stores.Run([&] {
    stores.Sleep(kRedelivered);
    CHECK(stores.Ask(3, {"LRANGE", "jobs", "0", "-1"}) == "[a b c]");
    CHECK(stores.Ask(3, {"EXISTS", "other"}) == "0");
    consumers.clear();
  });
}

TEST_CASE("Redis redelivery: any command confirms a pop, a closed connection does not, and EXEC is final") {
  Stores stores(0, true);
  stores.Run([&] {
    CHECK(stores.Ask(3, {"RPUSH", "jobs", "a", "b", "c", "d"}) == "4");
    for (const RedisWords& next : {RedisWords{"PING"}, RedisWords{"BLPOP", "jobs:empty", "0.1"}}) {
      RedisVisit visit = stores.Connect(2);
      CHECK(stores.Ask(visit, {{"BLPOP", "jobs", "0"}}).starts_with("[jobs "));
      stores.Ask(visit, {next});
    }
    {
      RedisVisit visit = stores.Connect(2);
      CHECK(stores.Ask(visit, {{"MULTI"}, {"BLPOP", "jobs", "0"}, {"EXEC"}}) == "[[jobs c]]");
    }
    CHECK(stores.Ask(2, {"BLPOP", "jobs", "0"}) == "[jobs d]");
    RedisVisit blocked = stores.Block(4, {"BLPOP", "jobs", "0"});
    CHECK(stores.Reply(blocked, kRedelivered) == "[jobs d]");
    stores.Sleep(kRedelivered);
    CHECK(stores.Ask(3, {"EXISTS", "jobs"}) == "0");
  });
}

TEST_CASE("Redis redelivery: a pop with an unknown outcome is not confirmed by the next one") {
  Stores stores(0, true);
  stores.Run([&] {
    CHECK(stores.Ask(3, {"RPUSH", "jobs", "a", "b"}) == "2");
    RedisVisit visit = stores.Connect(2);
    stores.LosePrewriteAnswers(1'000'000);
    CHECK(stores.Ask(visit, {{"BLPOP", "jobs", "0"}}).find("UNKNOWN") != std::string::npos);
    stores.LosePrewriteAnswers(0);
    std::set<std::string> popped;
    for (int i = 0; i < 2; ++i) popped.insert(stores.Ask(visit, {{"BLPOP", "jobs", "30"}}));
    CHECK(popped == std::set<std::string>{"[jobs a]", "[jobs b]"});
  });
}

TEST_CASE("Redis redelivery: a consumer's pops take one commit each") {
  Stores stores(0, true);
  stores.Run([&] {
    CHECK(stores.Ask(3, {"RPUSH", "jobs", "a", "b", "c"}) == "3");
    RedisVisit visit = stores.Connect(2);
    stores.Sleep(seconds(1));
    stores.ResetCounts();
    for (int i = 0; i < 3; ++i) CHECK(stores.Ask(visit, {{"BLPOP", "jobs", "0"}}).starts_with("[jobs "));
    CHECK(stores.prewrites() == 3);
  });
}

}  // namespace
}  // namespace orrery::testing
