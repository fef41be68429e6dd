#include <doctest/doctest.h>

#include <set>

#include "api/protocol/resp/redis_visit.h"
#include "client/pd_client.h"
#include "client/testing/fake_store.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/cluster_storage.h"
#include "server/redis/cluster/relay.h"
#include "server/redis/cluster/roster.h"
#include "server/redis/commands/cluster_scopes.h"
#include "server/redis/session/all_commands.h"
#include "server/redis/session/service.h"
#include "sim/world.h"

// All times are virtual.

namespace orrery::testing {
namespace {

constexpr StoreId kDataStore{1};
constexpr NodeId kClients{kClientNodeBit | 1};

class ServerNode final : public Node {
 public:
  ServerNode(Runtime& runtime, NodeId self, bool is_cluster_node)
      : transport_(RpcEnvironment::Of(runtime)),
        server_(transport_),
        rpc_(transport_),
        pd_(runtime, rpc_, {kDataStore}),
        service_({.runtime = runtime,
                  .storage = NewClusterRedisStorage(runtime, rpc_, pd_, {kDataStore}),
                  .address = "0.0.0.0:6379",
                  .cluster_address = is_cluster_node ? "0.0.0.0:7379" : ""}),
        roster_(runtime, self, rpc_, service_.shared(), [](Deadline) { return false; }),
        relay_(runtime, self, rpc_, server_, service_.shared().channels, &roster_) {
    service_.shared().spreads_slots = is_cluster_node;
    REQUIRE(service_.Open().ok());
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcServer server_;
  RpcClient rpc_;
  PdClient pd_;
  RedisService service_;
  RedisRoster roster_;
  RedisRelay relay_;
};

struct IdleNode final : Node {
  void RequestStop() override {}
};

/// Redis servers 2, 3 and 4, which have started in that order, over one store. Each call runs the simulation.
class Servers {
 public:
  /// With `are_cluster_nodes`, the slots are spread, and connections 25 to 29, and so on, go to the cluster address.
  explicit Servers(bool are_cluster_nodes = false) : are_cluster_nodes_(are_cluster_nodes), world(Calm()) {
    const auto add = [&](NodeId node, auto make) {
      world.AddNode(node, make, {.has_engine = false});
      nodes_.push_back(node);
    };
    add(NodeIdOf(kDataStore), [this](Runtime& runtime) { return std::make_unique<FakeStore>(runtime, cluster_); });
    for (const NodeId id : {NodeId(2), NodeId(3), NodeId(4)}) {
      add(id, [this, id](Runtime& runtime) { return std::make_unique<ServerNode>(runtime, id, are_cluster_nodes_); });
    }
    add(kClients, [](Runtime&) { return std::make_unique<IdleNode>(); });
    for (const NodeId node : nodes_) {
      world.Boot(node);
      world.RunFor(seconds(1));
    }
  }
  ~Servers() {
    Run([this](Runtime&, Deadline) { visits_.clear(); });
  }

  /// Starts server 5, which learns the addresses of the other servers only after it has begun to serve.
  void Join() {
    const NodeId id(5);
    const std::vector others{NodeId(2), NodeId(3), NodeId(4)};
    const auto make = [=](Runtime& runtime) {
      for (const NodeId other : others) runtime.addresses.Remove(other);
      return std::make_unique<ServerNode>(runtime, id, false);
    };
    world.AddNode(id, make, {.has_engine = false});
    world.Boot(id);
    world.RunFor(milliseconds(10));
    for (const NodeId other : others) world.RuntimeOf(id).addresses.Set(other, world.NameOf(other) + ":7000");
  }

  /// Connection 30 is one to server 3, and 31 another.
  void Send(uint64_t connection, const RedisWords& words) {
    Run([&](Runtime& runtime, Deadline deadline) {
      if (!visits_.contains(connection)) {
        const char* port = are_cluster_nodes_ && connection % 10 >= 5 ? ":7379" : ":6379";
        visits_.emplace(connection, RedisVisit::Open(runtime, Host(connection / 10) + port, deadline).value());
      }
      CHECK(visits_.at(connection).Send({words}, deadline).ok());
    });
  }
  /// The error "closed" if no reply comes.
  RedisAnswer Take(uint64_t connection) {
    RedisAnswer answer{.kind = RedisAnswer::Kind::kError, .text = "closed"};
    Run([&](Runtime& runtime, Deadline deadline) {
      const Instant began = runtime.clock.Now();
      answer = visits_.at(connection).TakeAnswer(deadline).value_or(answer);
      waited = runtime.clock.Now() - began;
    });
    return answer;
  }
  RedisAnswer Ask(uint64_t connection, const RedisWords& words) {
    Send(connection, words);
    return Take(connection);
  }
  std::string Text(uint64_t connection, const RedisWords& words) { return Ask(connection, words).ToString(); }
  std::string Primary(uint64_t connection) { return Text(connection, {"SENTINEL", "get-master-addr-by-name", "x"}); }
  std::string Host(uint64_t server) { return world.NameOf(NodeId(server)); }
  std::string Address(uint64_t server) { return "[" + Host(server) + " 6379]"; }

 private:
  static sim::WorldOptions Calm() {
    sim::WorldOptions options;
    options.choices.calm.fill(true);
    return options;
  }
  void Run(const std::function<void(Runtime&, Deadline)>& body) {
    bool done = false;
    Task task;
    world.RunInNode(kClients, [&](Runtime& runtime) {
      task = runtime.domain.Spawn("client", [&body, &done, client = &runtime] {
        body(*client, Deadline::After(client->clock.Now(), seconds(20)));
        done = true;
      });
    });
    world.RunUntil([&] { return done; }, minutes(1));
    CHECK(done);
  }

  const bool are_cluster_nodes_;
  FakeCluster cluster_;
  std::vector<NodeId> nodes_;
  std::map<uint64_t, RedisVisit> visits_;

 public:
  sim::World world;
  Duration waited = {};  ///< For the last reply.
};

TEST_CASE(
    "Redis topology: all stores name one primary, the next one after a kill, and keep it when the first returns") {
  Servers servers;
  for (const uint64_t connection : {20, 30, 40}) CHECK(servers.Primary(connection) == servers.Address(2));
  servers.Ask(41, {"SUBSCRIBE", "+switch-master"});
  servers.world.Crash(NodeId(2), sim::CrashKind::kProcessKill);
  for (const uint64_t connection : {30, 40}) CHECK(servers.Primary(connection) == servers.Address(3));
  CHECK(servers.Take(41).parts.at(2).text == "mymaster " + servers.Host(2) + " 6379 " + servers.Host(3) + " 6379");
  const RedisAnswer slots = servers.Ask(40, {"CLUSTER", "SLOTS"});
  REQUIRE(slots.parts.size() == 1);
  CHECK(slots.parts[0].parts.size() == 4);
  CHECK(slots.parts[0].parts.at(2).parts.at(0).text == servers.Host(3));
  servers.world.Boot(NodeId(2));
  servers.world.RunFor(seconds(2));
  for (const uint64_t connection : {21, 30, 40}) CHECK(servers.Primary(connection) == servers.Address(3));
}

TEST_CASE("Redis topology: a store that is cut off names no primary, and does not take over when it is back") {
  Servers servers;
  servers.world.Partition({NodeId(2)}, {NodeId(1), NodeId(3), NodeId(4)});
  servers.world.RunFor(seconds(6));
  CHECK(servers.Primary(20) == "nil");
  CHECK(servers.Ask(20, {"CLUSTER", "SLOTS"}).text.starts_with("CLUSTERDOWN"));
  CHECK(servers.Primary(40) == servers.Address(3));
  servers.world.HealNetwork();
  servers.world.RunFor(seconds(10));
  for (const uint64_t connection : {20, 30, 40}) CHECK(servers.Primary(connection) == servers.Address(3));
}

TEST_CASE("Redis topology: a cursor works at any store, also after the death of the one that issued it") {
  Servers servers;
  for (int i = 0; i < 9; ++i) servers.Ask(20, {"SET", std::to_string(i), "v"});
  Bytes cursor = "0";
  std::set<Bytes> keys;
  for (const uint64_t connection : {30, 20, 40, 30, 40}) {
    const RedisAnswer page = servers.Ask(connection, {"SCAN", cursor, "COUNT", "2"});
    cursor = page.parts.at(0).text;
    for (const RedisAnswer& key : page.parts.at(1).parts) CHECK(keys.insert(key.text).second);
    if (connection == 20) servers.world.Crash(NodeId(2), sim::CrashKind::kProcessKill);
  }
  CHECK(cursor == "0");
  CHECK(keys.size() == 9);
}

TEST_CASE("Redis topology: PUBSUB counts all stores, and a silent one delays neither it nor PUBLISH") {
  Servers servers;
  for (const uint64_t connection : {21, 31, 41}) servers.Ask(connection, {"SUBSCRIBE", "news"});
  for (const uint64_t connection : {32, 42}) servers.Ask(connection, {"PSUBSCRIBE", "x*"});
  RedisWords many = {"SUBSCRIBE"};
  for (int i = 0; i < 2500; ++i) many.push_back("c" + std::to_string(i));
  servers.Send(33, many);
  servers.world.RunFor(seconds(1));
  CHECK(servers.Ask(20, {"PUBSUB", "CHANNELS"}).parts.size() == 2501);
  CHECK(servers.Text(20, {"PUBSUB", "NUMPAT"}) == "1");
  CHECK(servers.Text(20, {"PUBSUB", "NUMSUB", "news", "none"}) == "[news 3 none 0]");
  servers.world.PauseFor(NodeId(4), seconds(10));
  servers.world.RunFor(seconds(3));
  CHECK(servers.Text(20, {"PUBLISH", "news", "a"}) == "2");
  CHECK(servers.waited < milliseconds(100));
  CHECK(servers.Text(20, {"PUBSUB", "NUMSUB", "news"}) == "[news 2]");
  CHECK(servers.waited < milliseconds(100));
  servers.world.RunFor(seconds(10));
  CHECK(servers.Text(20, {"PUBLISH", "news", "b"}) == "3");
}

TEST_CASE("Redis topology: hash slots are those of Redis") {
  Servers servers;
  CHECK(servers.Text(20, {"CLUSTER", "KEYSLOT", "123456789"}) == "12739");
  CHECK(servers.Text(20, {"CLUSTER", "KEYSLOT", "a{123456789}{b}"}) == "12739");
  CHECK(servers.Text(20, {"CLUSTER", "KEYSLOT", "{}123456789"}) != "0");
}

TEST_CASE("Redis server commands: CLIENT UNBLOCK and KILL end a blocked command without an effect") {
  Servers servers;
  const Bytes id = servers.Text(21, {"CLIENT", "ID"});
  const auto block = [&] {
    servers.Send(21, {"BLPOP", "list", "0"});
    servers.world.RunFor(seconds(1));
  };
  CHECK(servers.Text(20, {"CLIENT", "UNBLOCK", id}) == "0");
  block();
  CHECK(servers.Text(20, {"CLIENT", "UNBLOCK", id}) == "1");
  CHECK(servers.Take(21).ToString() == "nil");
  block();
  CHECK(servers.Text(20, {"CLIENT", "UNBLOCK", id, "ERROR"}) == "1");
  CHECK(servers.Take(21).text.starts_with("UNBLOCKED"));
  block();
  CHECK(servers.Text(20, {"CLIENT", "KILL", "TYPE", "pubsub"}) == "0");
  CHECK(servers.Text(20, {"CLIENT", "KILL", "TYPE", "normal"}) == "1");
  CHECK(servers.Take(21).text == "closed");
  CHECK(servers.waited < seconds(1));
  servers.Ask(20, {"RPUSH", "list", "a"});
  CHECK(servers.Text(20, {"LLEN", "list"}) == "1");
}

TEST_CASE("Redis server commands: INFO counts keys, hits and calls, and SLOWLOG keeps a slow command") {
  Servers servers;
  servers.Ask(30, {"SET", "a", "1"});
  servers.Ask(30, {"SET", "b", "1", "EX", "1000"});
  servers.Ask(20, {"MGET", "a", "b", "c"});
  const Bytes info = servers.Ask(20, {"INFO", "all"}).text;
  for (const char* line :
       {"keyspace_hits:2\r", "keyspace_misses:1\r", "cmdstat_mget:calls=1,", "db0:keys=2,expires=1"}) {
    CHECK_MESSAGE(info.find(line) != Bytes::npos, info);
  }
  servers.Ask(20, {"SLOWLOG", "RESET"});
  servers.world.PauseFor(NodeIdOf(kDataStore), milliseconds(200));
  servers.Ask(20, {"GET", Bytes(130, 'k')});
  const RedisAnswer entry = servers.Ask(20, {"SLOWLOG", "GET", "1"}).parts.at(0);
  CHECK(entry.parts.at(2).number > 100'000);
  CHECK(entry.parts.at(3).ToString() == "[GET " + Bytes(128, 'k') + "... (2 more bytes)]");
}

TEST_CASE("Redis cursors: one is found at the store that made it, although the store with its copy has restarted") {
  Servers servers;
  CHECK(servers.Text(40, {"MSET", "a", "1", "b", "2", "c", "3"}) == "OK");
  const Bytes cursor = servers.Ask(40, {"SCAN", "0", "COUNT", "1"}).parts.at(0).text;
  REQUIRE(cursor != "0");
  servers.world.Restart(NodeId(2), sim::CrashKind::kProcessKill);
  servers.world.RunFor(seconds(5));
  CHECK(servers.Text(30, {"SCAN", cursor}) == "[0 [b c]]");
}

TEST_CASE("Redis topology: a store that has just joined reaches the others with its first command") {
  Servers servers;
  CHECK(servers.Text(40, {"MSET", "a", "1", "b", "2", "c", "3"}) == "OK");
  const Bytes earlier = servers.Ask(40, {"SCAN", "0", "COUNT", "1"}).parts.at(0).text;
  servers.Ask(31, {"SUBSCRIBE", "news"});
  servers.Join();
  SUBCASE("its cursor outlives it") {
    const Bytes cursor = servers.Ask(50, {"SCAN", "0", "COUNT", "1"}).parts.at(0).text;
    servers.world.Crash(NodeId(5), sim::CrashKind::kProcessKill);
    CHECK(servers.Text(30, {"SCAN", cursor}) == "[0 [b c]]");
  }
  SUBCASE("it finds their cursors") {
    CHECK(servers.Text(50, {"SCAN", earlier}) == "[0 [b c]]");
  }
  SUBCASE("it counts their subscribers") {
    CHECK(servers.Text(50, {"PUBSUB", "NUMSUB", "news"}) == "[news 1]");
  }
  SUBCASE("it names their primary") {
    CHECK(servers.Primary(50) == servers.Address(2));
  }
}

constexpr int kNodeKeys = 60;

void WriteNodeKeys(Servers& servers) {
  servers.world.RunFor(seconds(2));
  for (int number = 0; number < kNodeKeys; ++number) servers.Ask(20, {"SET", "k" + std::to_string(number), "1"});
}

TEST_CASE("Redis cluster nodes: every command without a key has a scope") {
  const RedisCommandTable table = AllRedisCommands();
  for (const auto& entry : table.by_name()) {
    CHECK_MESSAGE(RedisScopeOf(*entry.second).has_value() != entry.second->TakesKeys(), entry.first);
  }
}

TEST_CASE("Redis cluster nodes: their answers add up, and plain clients get the whole answer") {
  Servers servers(true);
  WriteNodeKeys(servers);
  servers.Ask(21, {"SUBSCRIBE", "news"});
  servers.Ask(36, {"SUBSCRIBE", "news"});
  const Bytes library = "#!lua name=l\nredis.register_function('f', function() return 1 end)";
  int64_t keys = 0;
  std::string subscribers;
  for (const uint64_t node : {25U, 35U, 45U}) {
    keys += servers.Ask(node, {"DBSIZE"}).number;
    subscribers += servers.Text(node, {"PUBSUB", "NUMSUB", "news"});
    CHECK(servers.Text(node, {"FUNCTION", "LOAD", library}) == "l");
    CHECK(servers.Ask(node, {"EVAL", "return redis.call('dbsize')", "0"}).number == kNodeKeys);
  }
  CHECK(keys == kNodeKeys);
  CHECK(subscribers == "[news 1][news 1][news 0]");
  CHECK(servers.Ask(25, {"FUNCTION", "LOAD", library + " "}).text.ends_with("already exists"));
  CHECK(servers.Ask(40, {"FUNCTION", "LOAD", library}).text.ends_with("already exists"));
  CHECK(servers.Ask(40, {"DBSIZE"}).number == kNodeKeys);
  CHECK(servers.Text(40, {"PUBSUB", "NUMSUB", "news"}) == "[news 2]");
  CHECK(servers.Ask(40, {"CLUSTER", "SLOTS"}).parts.at(0).parts.at(2).parts.at(1).number == 7379);
  CHECK(servers.Primary(40) == servers.Address(2));
  servers.Ask(35, {"RESET"});
  const int64_t flushed = servers.Ask(35, {"DBSIZE"}).number;
  servers.Ask(35, {"FLUSHALL"});
  CHECK(flushed < kNodeKeys);
  CHECK(servers.Ask(40, {"DBSIZE"}).number == kNodeKeys - flushed);
}

TEST_CASE("Redis cluster nodes: a client with old slots is redirected, and a running scan keeps its slots") {
  Servers servers(true);
  WriteNodeKeys(servers);
  const std::string moved = "MOVED 12182 " + servers.Host(4) + ":7379";
  CHECK(servers.Ask(35, {"GET", "foo"}).text == moved);
  servers.Ask(35, {"MULTI"});
  CHECK(servers.Ask(35, {"SET", "foo", "1"}).text == moved);
  CHECK(servers.Ask(35, {"EXEC"}).text.starts_with("EXECABORT"));
  const int64_t share = servers.Ask(35, {"DBSIZE"}).number;
  RedisAnswer page = servers.Ask(35, {"SCAN", "0", "COUNT", "2"});
  servers.world.Crash(NodeId(4), sim::CrashKind::kProcessKill);
  CHECK(servers.Ask(35, {"DBSIZE"}).number > share);
  CHECK(servers.Text(35, {"GET", "foo"}) == "nil");
  int64_t scanned = std::ssize(page.parts.at(1).parts);
  while (!page.parts.at(0).Is("0")) {
    page = servers.Ask(35, {"SCAN", page.parts[0].text, "COUNT", "2"});
    scanned += std::ssize(page.parts.at(1).parts);
  }
  CHECK(scanned == share);
}

}  // namespace
}  // namespace orrery::testing
