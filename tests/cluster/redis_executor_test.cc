#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/redis/session/all_commands.h"
#include "server/redis/session/forwarded_work.h"
#include "tests/cluster/redis_leader_scene.h"

// What the executor returns to a connection and to another store: long replies, and the keys that were really used.

namespace orrery {
namespace {

constexpr size_t kLongReplyBytes = size_t{3} << 20;

/// A script that runs `first`, and answers with a long text that ends in the value of "k".
RedisWords LongScript(const std::string& first) {
  return {"EVAL", fmt::format("{} return string.rep('ab', {}) .. redis.call('get', 'k')", first, kLongReplyBytes / 2),
          "1", "k"};
}

bool IsLongReply(const std::string& reply, int value) {
  return reply.size() == kLongReplyBytes + std::to_string(value).size() &&
         static_cast<size_t>(std::ranges::count(reply, 'a')) == kLongReplyBytes / 2 &&
         reply.ends_with("b" + std::to_string(value));
}

/// The invalidations that arrive before the answer to a PING that is sent after the replies to `commands`.
std::vector<std::string> InvalidatedBy(const LeaderScene& scene, RedisVisit& visit, const RedisCommands& commands) {
  std::vector<std::string> messages;
  for (const RedisCommands& sent : {commands, RedisCommands(1, {"PING"})}) {
    REQUIRE(visit.Send(sent, scene.In()).ok());
    for (size_t answers = 0; answers < sent.size();) {
      std::string reply = scene.Reply(visit);
      reply.starts_with("[invalidate") ? messages.push_back(std::move(reply)) : static_cast<void>(++answers);
    }
  }
  return messages;
}

void Finalize(LeaderScene& scene) {
  REQUIRE(scene.cluster.Initialise().ok());
  REQUIRE(scene.cluster.Finalize().ok());
}

RedisVisit ConnectWithCache(const LeaderScene& scene, uint64_t store) {
  RedisVisit visit = scene.Connect(store);
  REQUIRE(scene.Ask(visit, {{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON"}}) == "OK");
  return visit;
}

TEST_CASE("Redis executor: a long reply comes back from the leader in parts, and its script sends no requests") {
  LeaderScene scene;
  Finalize(scene);
  scene.Tell([&] {
    int value = 0;
    for (const std::string first :
         {"", "redis.call('incr', 'k')", "redis.call('incr', 'k') redis.call('publish', 'news', 1)"}) {
      CAPTURE(first);
      value += first.empty() ? 0 : 1;
      const uint64_t parts = scene.cluster.ProbeCount("redis.forward.part_sent");
      const LeaderScene::Cost cost =
          scene.CostOf([&] { CHECK(IsLongReply(scene.Ask(scene.follower, LongScript(first)), value)); });
      CHECK(cost.requests == 0);
      CHECK(scene.cluster.ProbeCount("redis.forward.part_sent") - parts >= 11);
    }
  });
}

TEST_CASE("Redis executor: a write with a long reply runs once and is answered, whenever the leader dies") {
  LeaderScene scene;
  Finalize(scene);
  scene.Tell([&] {
    for (int round = 1; round <= 16; ++round) {
      scene.Locate();
      const NodeId victim(scene.leader);
      RedisVisit visit = scene.Connect(scene.follower);
      const uint64_t parts = scene.cluster.ProbeCount("redis.forward.part_sent");
      REQUIRE(visit.Send({LongScript("redis.call('incr', 'k')")}, scene.In()).ok());
      // There are twelve parts, and the commit follows the last one.
      const uint64_t awaited = parts + static_cast<uint64_t>(std::min(2 * round, 12));
      for (const Deadline end = scene.In(seconds(5)); scene.cluster.ProbeCount("redis.forward.part_sent") < awaited;) {
        REQUIRE(!end.PassedAt(scene.cluster.Now()));
        scene.Sleep(microseconds(20));
      }
      scene.Later(microseconds(150 * std::max(0, round - 6)),
                  [victim](sim::World& world) { world.Crash(victim, sim::CrashKind::kProcessKill); });
      REQUIRE(IsLongReply(scene.Reply(visit), round));
      scene.Later(seconds(1), [victim](sim::World& world) { world.Boot(victim); });
      scene.Sleep(seconds(15));
    }
    CHECK(scene.cluster.ProbeCount("redis.forward.looked_up") > 0);
  });
}

TEST_CASE("Redis executor: a long reply comes only once if its transaction runs again at the leader") {
  LeaderScene scene;
  Finalize(scene);
  scene.Tell([&] {
    const auto parts_sent = [&] { return scene.cluster.ProbeCount("redis.forward.part_sent"); };
    const Bytes place = RedisPlace(0, "k");
    const auto rival = scene.clients->transactions.Begin({}, scene.In()).value();
    REQUIRE(rival->Put(place, rival->Get(place, scene.In()).value().value(), scene.In()).ok());
    RedisVisit visit = scene.Connect(scene.follower);
    const uint64_t before = parts_sent();
    REQUIRE(visit.Send({LongScript("redis.call('incr', 'k')")}, scene.In()).ok());
    for (const Deadline end = scene.In(seconds(5)); parts_sent() == before; scene.Sleep(microseconds(20))) {
      REQUIRE(!end.PassedAt(scene.cluster.Now()));
    }
    REQUIRE(rival->Commit(scene.In()).ok());
    CHECK(IsLongReply(scene.Reply(visit), 1));
    CHECK(parts_sent() - before >= 22);
  });
}

TEST_CASE("Redis executor: whatever a client has really written is invalidated with the reply") {
  const std::vector<RedisCommands> writes = {
      {{"SET", "c", "2"}},
      {{"EVAL", "redis.call('set', ARGV[1], 2)", "0", "c"}},
      {{"EVAL", "redis.call('set', ARGV[1], 2)", "1", "k", "c"}},
      {{"SORT", "numbers", "STORE", "c"}},
      {{"MULTI"}, {"GET", "c"}, {"SET", "c", "2"}, {"EXEC"}},
      {{"FLUSHDB"}},
  };
  LeaderScene scene;
  Finalize(scene);
  scene.Tell([&] {
    for (const uint64_t store : {scene.leader, scene.follower}) {
      RedisVisit cached = ConnectWithCache(scene, store);
      for (const RedisCommands& commands : writes) {
        CAPTURE(commands.front().front());
        REQUIRE(scene.Ask(store, {"SET", "c", "1"}) == "OK");
        scene.Ask(store, {"RPUSH", "numbers", "1"});
        scene.Sleep(seconds(2));
        InvalidatedBy(scene, cached, {{"GET", "c"}});
        CHECK(std::ranges::count(InvalidatedBy(scene, cached, commands), "[invalidate [c]]") >= 1);
      }
      REQUIRE(scene.Ask(store, {"SET", "c", "1"}) == "OK");
      scene.Sleep(seconds(2));
      InvalidatedBy(scene, cached, {{"GET", "c"}});
      CHECK(InvalidatedBy(scene, cached, {{"SETNX", "c", "2"}}).empty());
    }
  });
}

TEST_CASE("Redis executor: the keys that a script has really read are tracked, and no others") {
  LeaderScene scene;
  Finalize(scene);
  scene.Tell([&] {
    for (const uint64_t store : {scene.leader, scene.follower}) {
      RedisVisit cached = ConnectWithCache(scene, store);
      CHECK(InvalidatedBy(scene, cached, {{"EVAL", "return redis.call('get', 'read')", "1", "declared"}}).empty());
      REQUIRE(scene.Ask(store, {"MSET", "read", "1", "declared", "1"}) == "OK");
      scene.Sleep(seconds(2));
      CHECK(InvalidatedBy(scene, cached, {{"PING"}}) == std::vector<std::string>{"[invalidate [read]]"});
    }
  });
}

TEST_CASE("Redis executor: a choice of what to cache holds from where it runs, and ends as in Redis") {
  const RedisWords opt_in = {"CLIENT", "TRACKING", "ON", "OPTIN"};
  const RedisWords opt_out = {"CLIENT", "TRACKING", "ON", "OPTOUT"};
  const RedisWords no = {"CLIENT", "CACHING", "NO"};
  const std::vector<RedisCommands> reads = {
      {opt_in, {"MULTI"}, {"CLIENT", "CACHING", "YES"}, {"GET", "k"}, {"EXEC"}},
      {opt_out, {"MULTI"}, no, {"GET", "x"}, {"EXEC"}, {"GET", "k"}},
      {{"MULTI"}, {"CLIENT", "TRACKING", "ON"}, {"GET", "k"}, {"EXEC"}},
      {opt_out, no, {"NO-SUCH-COMMAND"}, {"GET", "k"}},
      {opt_out, no, {"GET"}, {"GET", "k"}},
  };
  LeaderScene scene;
  Finalize(scene);
  scene.Tell([&] {
    for (size_t i = 0; i < reads.size(); ++i) {
      CAPTURE(i);
      RedisVisit cached = scene.Connect(scene.follower);
      scene.Ask(cached, {{"HELLO", "3"}});
      CHECK(InvalidatedBy(scene, cached, reads[i]).empty());
      scene.Ask(scene.leader, {"INCR", "k"});
      scene.Sleep(seconds(2));
      CHECK(InvalidatedBy(scene, cached, {{"PING"}}) == std::vector<std::string>{"[invalidate [k]]"});
    }
  });
}

TEST_CASE("Redis executor: a write between a script's read and the registration of its key is announced") {
  bool changes_group = false;
  SUBCASE("of a string") {}
  SUBCASE("of a stream's groups") {
    changes_group = true;
  }
  const Bytes count_groups =
      fmt::format("return string.rep('ab', {}) .. #redis.call('xinfo', 'groups', 'k')", kLongReplyBytes / 2);
  LeaderScene scene;
  Finalize(scene);
  scene.Tell([&] {
    RedisVisit cached = ConnectWithCache(scene, scene.follower);
    RedisVisit writer = scene.Connect(scene.leader);
    if (changes_group) REQUIRE(scene.Ask(writer, {{"DEL", "k"}, {"XADD", "k", "1-1", "a", "1"}}) == "1-1");
    int stale = 0;
    for (int round = 1; round <= 30; ++round) {
      // The parts of the reply keep the two apart.
      REQUIRE(
          cached.Send({changes_group ? RedisWords{"EVAL", count_groups, "1", "k"} : LongScript("")}, scene.In()).ok());
      scene.Sleep(microseconds(500 * round));
      if (changes_group) {
        REQUIRE(scene.Ask(writer, {{"XGROUP", "CREATE", "k", std::to_string(round), "0"}}) == "OK");
      } else {
        REQUIRE(scene.Ask(writer, {{"INCR", "k"}}) == std::to_string(round));
      }
      std::string reply = scene.Reply(cached);
      while (reply.starts_with("[invalidate")) reply = scene.Reply(cached);
      scene.Sleep(seconds(2));
      const bool is_invalidated = !InvalidatedBy(scene, cached, {{"PING"}}).empty();
      if (IsLongReply(reply, round)) continue;
      ++stale;
      CHECK(is_invalidated);
    }
    CHECK(stale > 0);
  });
}

TEST_CASE("Redis executor: pipelined reads over several regions take no timestamp, but one command over two does") {
  LeaderScene scene(1);
  scene.Tell([&] {
    scene.Split("m");
    RedisVisit visit = scene.Connect(scene.leader);
    REQUIRE(scene.Ask(visit, {{"MSET", "a", "1", "z", "2"}}) == "OK");
    scene.Sleep(seconds(2));
    const uint64_t before = scene.cluster.ProbeCount("redis.local.next_snapshot");
    const RedisCommands reads = {{"GET", "a"}, {"GET", "z"}, {"GET", "a"}, {"GET", "z"}};
    CHECK(scene.CostOf([&] { CHECK(scene.Ask(visit, reads) == "2"); }).timestamps == 0);
    CHECK(scene.cluster.ProbeCount("redis.local.next_snapshot") - before == 3);
    CHECK(scene.CostOf([&] { CHECK(scene.Ask(visit, {{"MGET", "a", "z"}}) == "[1 2]"); }).timestamps == 1);
  });
}

TEST_CASE("Redis executor: pipelined writes to several regions of the store send no requests") {
  LeaderScene scene(1);
  scene.Tell([&] {
    scene.Split("m");
    RedisVisit visit = scene.Connect(scene.leader);
    const RedisCommands writes = {{"INCR", "a"}, {"INCR", "z"}};
    REQUIRE(scene.Ask(visit, writes) == "1");
    scene.Sleep(seconds(1));
    const uint64_t served = scene.cluster.ProbeCount("client.txn.served_locally");
    const LeaderScene::Cost cost = scene.CostOf([&] {
      CHECK(scene.Ask(visit, writes) == "2");
      scene.Sleep(seconds(1));
    });
    CHECK(cost.requests == 2);  // The service counts each prewrite, however it came.
    CHECK(scene.cluster.ProbeCount("client.txn.served_locally") - served == 4);
  });
}

TEST_CASE("Redis executor: before cluster version 4 a long reply is left to the client's store") {
  LeaderScene scene;
  scene.Tell([&] {
    CHECK(IsLongReply(scene.Ask(scene.follower, LongScript("redis.call('incr', 'k')")), 1));
    CHECK(scene.cluster.ProbeCount("redis.forward.part_sent") == 0);
  });
}

TEST_CASE("Redis executor: forwarded work and outcomes keep the bytes of release 0.3.0") {
  using namespace std::string_literals;
  const RedisCommandTable commands = AllRedisCommands();
  const RedisOrder order{.words = {"GET", "k"}};
  const Bytes work = "\2\1\0\2\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2\3GET\1k"s;
  CHECK(EncodeRedisWork({.orders = {&order, 1}}, 2, 0) == work);
  for (size_t size = 0; size <= work.size(); ++size) {
    RedisReceivedWork received;
    CHECK(DecodeRedisWork(ByteView(work).substr(0, size), commands, received) == (size == work.size()));
  }
  RespWriter reply;
  const RedisOutcome outcome = DecodeRedisOutcome("\0\0\0\0\0\0\5\6\1\3get-ERR\r\n"s, commands, reply, 0);
  CHECK(outcome.status.ok());
  CHECK(outcome.lookups.misses == 6);
  CHECK(outcome.failed.at(0).command->name == "get");
  CHECK(reply.out() == "-ERR\r\n");
  CHECK(EncodeRedisOutcome({}, reply, 0) == "\0\0\0\0\0\0\0\0\0-ERR\r\n"s);
  // Its beginning is said to have come in parts, which it has not.
  const Bytes end = EncodeRedisOutcome({}, reply, 2);
  reply.Clear();
  CHECK(DecodeRedisOutcome(end, commands, reply, 0).status.code() == StatusCode::kUnknownOutcome);
}

}  // namespace
}  // namespace orrery
