#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>

#include "runtime/address_book.h"
#include "runtime/rpc/rpc_client.h"
#include "server/redis/cluster/forward_message.h"
#include "server/redis/session/forwarded_work.h"
#include "tests/cluster/redis_leader_scene.h"

// Redis commands at the store that leads their keys: what they cost, and the rules that keep them correct.

namespace orrery {
namespace {

TEST_CASE("Redis budgets: a cached read takes no timestamp and no request, also with a single voter") {
  for (const uint32_t replicas : {3U, 1U}) {
    LeaderScene scene(replicas);
    scene.Tell([&] {
      RedisVisit visit = scene.Connect(scene.leader);
      CHECK(scene.Ask(visit, {{"HSET", "h", "f", "v"}, {"GET", "k"}}) == "0");
      const uint64_t before = scene.cluster.ProbeCount("redis.local.untimed_read");
      const LeaderScene::Cost cost = scene.CostOf([&] {
        for (int i = 0; i < 20; ++i) CHECK(scene.Ask(visit, {{"GET", "k"}}) == "0");
        CHECK(scene.Ask(visit, {{"HGETALL", "h"}}) == "[f v]");
        CHECK(scene.Ask(scene.follower, {"GET", "k"}) == "0");
      });
      CHECK(scene.cluster.ProbeCount("redis.local.untimed_read") - before == 22);
      CHECK(cost.timestamps + cost.requests == 0);
    });
  }
}

TEST_CASE("Redis budgets: readers of a large value share a batch, instead of each holding a copy") {
  LeaderScene scene;
  scene.Tell([&] {
    const Bytes value(size_t{3} << 19, 'v');
    REQUIRE(scene.Ask(scene.leader, {"HSET", "h", "f", value}) == "1");
    const LeaderScene::Cost cost = scene.CostOf([&] {
      scene.Together(8, [&](size_t) { CHECK(scene.Ask(scene.leader, {"HGET", "h", "f"}).size() == value.size()); });
    });
    CHECK(cost.timestamps > 0);
    CHECK(cost.timestamps < 8);
  });
}

TEST_CASE("Redis budgets: a script takes one timestamp and one entry, and writes nothing for a key that it reads") {
  LeaderScene scene;
  scene.Tell([&] {
    const Bytes sha = scene.Ask(scene.leader, {"SCRIPT", "LOAD",
                                               "for i = 1, 10 do redis.call('GET', 'r' .. i) end "
                                               "return redis.call('INCR', KEYS[1])"});
    for (const uint64_t store : {scene.leader, scene.follower}) {
      RedisVisit visit = scene.Connect(store);
      scene.Ask(visit, {{"EVALSHA", sha, "1", "k"}});
      const LeaderScene::Cost cost = scene.CostOf([&] { scene.Ask(visit, {{"EVALSHA", sha, "1", "k"}}); });
      CHECK(cost.timestamps == 1);
      CHECK(cost.entries == 1);
      CHECK(cost.requests == 0);
    }
    CHECK(scene.Ask(scene.leader, {"GET", "k"}) == "4");
    const Bytes place = RedisPlace(0, "r1");
    CHECK(scene.Manual(scene.clients->transactions.regions(), place).Inspect(place, scene.In())->writes().empty());
  });
}

TEST_CASE("Redis budgets: the clients of three stores share a key fairly, in batches of one timestamp and one entry") {
  for (const RedisWords& words : {RedisWords{"INCR", "k"}, {"EVAL", "return redis.call('incr', 'k')", "0"}}) {
    LeaderScene scene;
    scene.Tell([&] {
      scene.Ask(scene.leader, words);
      std::vector<uint64_t> counts(3);
      const LeaderScene::Cost cost = scene.CostOf([&] {
        const Deadline end = scene.In(milliseconds(500));
        scene.Together(24, [&](size_t client) {
          RedisVisit visit = scene.Connect(client % 3 + 1);
          for (; !end.PassedAt(scene.cluster.Now()); ++counts[client % 3]) REQUIRE(visit.Ask(words, scene.In()).ok());
        });
      });
      const uint64_t total = counts[0] + counts[1] + counts[2];
      CHECK(2 * std::ranges::min(counts) >= std::ranges::max(counts));
      CHECK(cost.entries <= total / 6);
      CHECK(cost.timestamps <= cost.entries);
      CHECK(cost.requests == 0);
      CHECK(scene.Ask(1, {"GET", "k"}) == std::to_string(total + 1));
    });
  }
}

TEST_CASE("Redis budgets: an entry of a stream wakes two consumers of a group, however many wait") {
  LeaderScene scene;
  scene.Tell([&] {
    REQUIRE(scene.Ask(scene.leader, {"XGROUP", "CREATE", "x", "g", "$", "MKSTREAM"}) == "OK");
    std::vector<RedisVisit> consumers;
    for (int i = 0; i < 30; ++i) {
      const RedisWords read{"XREADGROUP", "GROUP", "g", std::to_string(i), "BLOCK", "0", "STREAMS", "x", ">"};
      REQUIRE(consumers.emplace_back(scene.Connect(scene.leader)).Send({read}, scene.In()).ok());
      scene.Sleep(milliseconds(10));
    }
    scene.Sleep(milliseconds(500));
    const LeaderScene::Cost cost = scene.CostOf([&] {
      CHECK(scene.Ask(scene.leader, {"XADD", "x", "1-1", "f", "v"}) == "1-1");
      CHECK(scene.Reply(consumers.front()) == "[[x [[1-1 [f v]]]]]");
      scene.Sleep(milliseconds(100));
    });
    CHECK(cost.timestamps <= 4);
  });
}

TEST_CASE("Redis at the leader: a store without a replica forwards a write also after the region has moved") {
  LeaderScene scene(1);
  scene.Tell([&] {
    const uint64_t next = scene.follower;
    const uint64_t outsider = next % 3 + 1;
    REQUIRE(scene.Ask(outsider, {"INCR", "k"}) == "1");
    AdminClient admin(scene.clients->runtime, scene.clients->rpc, scene.clients->kv, scene.region);
    REQUIRE(admin.ChangeMembers({scene.cluster.AsMember(StoreId(next))}, {StoreId(scene.leader)}, scene.In()).ok());
    scene.Sleep(milliseconds(500));
    const LeaderScene::Cost cost = scene.CostOf([&] { CHECK(scene.Ask(outsider, {"INCR", "k"}) == "2"); });
    CHECK(cost.requests == 0);
  });
}

TEST_CASE("Redis at the leader: a commit that an untimed read has missed lies above all earlier timestamps") {
  LeaderScene scene;
  scene.Tell([&] {
    const Bytes place = RedisPlace(0, "k");
    const ManualTransaction writer = scene.Manual(scene.clients->transactions.regions(), place);
    const Timestamp later = scene.clients->transactions.Now(scene.In()).value();
    CHECK(scene.CostOf([&] { CHECK(scene.Ask(scene.leader, {"GET", "k"}) == "0"); }).timestamps == 0);
    kvrpcpb::PrewriteRequest request;
    request.set_start_version(writer.start.value());
    request.set_primary_lock(place);
    request.set_try_one_pc(true);
    request.add_mutations()->set_key(place);
    request.mutable_mutations(0)->set_op(kvrpcpb::Del);
    const auto response = writer.Send<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, place, request, scene.In());
    CHECK(response.value().one_pc_commit_ts() > later.value() + 1);
  });
}

TEST_CASE("Redis at the leader: a forwarded write runs once, whenever its connection breaks") {
  LeaderScene scene;
  scene.Tell([&] {
    RedisVisit visit = scene.Connect(scene.follower);
    for (int round = 1; round <= 40; ++round) {
      scene.Later(microseconds(50 * round),
                  [&](sim::World& world) { world.ResetConnection(NodeId(scene.leader), NodeId(scene.follower)); });
      REQUIRE(scene.Ask(visit, {{"INCR", "k"}}) == std::to_string(2 * round - 1));
      scene.Sleep(seconds(2));
      REQUIRE(scene.Ask(visit, {{"INCR", "k"}}) == std::to_string(2 * round));
    }
    CHECK(scene.cluster.ProbeCount("redis.forward.looked_up") > 0);
  });
}

TEST_CASE("Redis at the leader: a forwarded write gets its reply, whenever the leader dies") {
  // The key of the second INCR lies in another region.
  for (const bool has_two_regions : {false, true}) {
    LeaderScene scene;
    scene.Tell([&] {
      if (has_two_regions) scene.Split("m");
      for (int round = 1; round <= 24; ++round) {
        scene.Locate();
        RedisVisit visit = scene.Connect(scene.follower);
        const NodeId victim(scene.leader);
        scene.Later(microseconds((has_two_regions ? 80 : 40) * round), [victim, round](sim::World& world) {
          world.Crash(victim, round % 2 == 0 ? sim::CrashKind::kProcessKill : sim::CrashKind::kPowerLoss);
        });
        REQUIRE(scene.Ask(visit, {{"MULTI"}, {"INCR", "k"}, {"INCR", "z"}, {"EXEC"}}) ==
                fmt::format("[{0} {0}]", round));
        scene.Later(seconds(1), [victim](sim::World& world) { world.Boot(victim); });
        scene.Sleep(seconds(15));
      }
      CHECK(scene.cluster.ProbeCount("redis.forward.looked_up") > 0);
      CHECK(scene.cluster.ProbeCount("redis.forward.withdrawn") > 0);
    });
  }
}

TEST_CASE("Redis at the leader: only the permission of the present attempt commits a forwarded write") {
  using Verdict = RedisForwardReply::Verdict;
  LeaderScene scene;
  scene.Tell([&] {
    const auto ask = [&](RedisForwardAttempt permits, ByteView work = {}) {
      const RpcReply answer = scene.clients->rpc.CallForReply(
          Endpoint{NodeId(scene.leader)}, RedisMethod::kForward,
          RedisForwardRequest{.id = 7, .permits = permits, .work = work}.Encode(), scene.In());
      const RedisForwardReply reply = RedisForwardReply::Decode(answer.payload).value();
      return std::pair(reply.verdict, reply.attempt);
    };
    const RedisOrder order{.words = {"INCR", "k"}};
    const Bytes work = EncodeRedisWork({.orders = {&order, 1}}, 2, 0);
    const auto [verdict, attempt] = ask({}, work);
    REQUIRE(verdict == Verdict::kPrepared);
    CHECK(ask({}).first == Verdict::kPrepared);
    CHECK(ask({.run = attempt.run + 2, .number = attempt.number}).first == Verdict::kPrepared);
    CHECK(ask({.run = attempt.run, .number = attempt.number + 1}).first == Verdict::kPrepared);
    CHECK(scene.Ask(scene.leader, {"GET", "k"}) == "0");
    CHECK(ask(attempt).first == Verdict::kDone);
    // A late copy of the first request is another run.
    CHECK(ask({}, work).first == Verdict::kPrepared);
    CHECK(ask(attempt).first == Verdict::kPrepared);
    scene.Sleep(seconds(2));
    CHECK(ask(attempt).first == Verdict::kForgotten);
    CHECK(scene.Ask(scene.leader, {"GET", "k"}) == "1");
  });
}

TEST_CASE("Redis at the leader: a store that permits nothing holds up the writers of a key once") {
  LeaderScene scene;
  scene.Tell([&] {
    std::vector<RedisVisit> visits;
    for (int i = 0; i < 20; ++i) visits.push_back(scene.Connect(scene.follower));
    scene.Later({}, [&](sim::World& world) {
      world.Clog({NodeId(scene.leader)}, {NodeId(scene.follower)}, sim::Symmetry::kOneWay);
    });
    for (RedisVisit& visit : visits) REQUIRE(visit.Send({{"MULTI"}, {"INCR", "k"}, {"EXEC"}}, scene.In()).ok());
    scene.Sleep(milliseconds(10));
    const Deadline soon = scene.In(milliseconds(1500));
    CHECK(scene.Ask(scene.leader, {"SET", "k", "7"}) == "OK");
    CHECK(!soon.PassedAt(scene.cluster.Now()));
    CHECK(scene.cluster.ProbeCount("redis.forward.not_permitted") > 0);
  });
}

TEST_CASE("Redis at the leader: writes are still forwarded after a read has waited long for a lock") {
  LeaderScene scene;
  scene.Tell([&] {
    const Bytes place = RedisPlace(0, "k");
    const ManualTransaction writer = scene.Manual(scene.clients->transactions.regions(), place);
    kvrpcpb::PrewriteRequest request;
    request.set_start_version(writer.start.value());
    request.set_primary_lock(place);
    request.set_lock_ttl(3000);
    request.set_use_async_commit(true);  // No reader passes it.
    request.add_mutations()->set_key(place);
    request.mutable_mutations(0)->set_op(kvrpcpb::Del);
    REQUIRE(writer.Send<kvrpcpb::PrewriteResponse>(StoreMethod::kKvPrewrite, place, request, scene.In()).ok());
    RedisVisit reader = scene.Connect(scene.follower);
    REQUIRE(reader.Send({{"GET", "k"}}, scene.In()).ok());
    scene.Sleep(milliseconds(1500));
    const uint64_t forwarded = scene.cluster.ProbeCount("redis.forward.answered");
    CHECK(scene.Ask(scene.follower, {"INCR", "other"}) == "1");
    CHECK(scene.cluster.ProbeCount("redis.forward.answered") == forwarded + 1);
  });
}

TEST_CASE("Redis at the leader: a forwarded write that was held up overwrites nothing") {
  LeaderScene scene;
  scene.Tell([&] {
    RedisVisit visit = scene.Connect(scene.follower);
    REQUIRE(scene.Ask(visit, {{"SET", "k", "first"}}) == "OK");
    const uint64_t third = scene.follower % 3 + 1;
    scene.Later({}, [&](sim::World& world) {
      world.Clog({NodeId(scene.follower)}, {NodeId(scene.leader), NodeId(third)}, sim::Symmetry::kOneWay);
    });
    scene.Sleep(milliseconds(1));
    CHECK(scene.Ask(visit, {{"SET", "k", "old"}}).starts_with("TRYAGAIN"));
    CHECK(scene.Ask(scene.leader, {"SET", "k", "new"}) == "OK");
    scene.Later({}, [](sim::World& world) { world.HealNetwork(); });
    scene.Sleep(seconds(5));
    CHECK(scene.cluster.ProbeCount("redis.forward.not_permitted") > 0);
    CHECK(scene.Ask(scene.leader, {"GET", "k"}) == "new");
  });
}

TEST_CASE("Redis at the leader: a message reaches its publisher's store although the leader has no address for that") {
  LeaderScene scene;
  scene.Tell([&] {
    RedisVisit subscriber = scene.Connect(scene.follower);
    scene.Ask(subscriber, {{"SUBSCRIBE", "news"}});
    RedisVisit publisher = scene.Connect(scene.follower);
    REQUIRE(scene.Ask(publisher, {{"INCR", "k"}}) == "1");
    scene.Later(
        {}, [&](sim::World& world) { world.RuntimeOf(NodeId(scene.leader)).addresses.Remove(NodeId(scene.follower)); });
    scene.Sleep(milliseconds(1));
    CHECK(scene.Ask(publisher, RedisCommands{{"MULTI"}, {"INCR", "k"}, {"PUBLISH", "news", "x"}, {"EXEC"}}) == "[2 1]");
    CHECK(scene.Reply(subscriber) == "[message news x]");
  });
}

TEST_CASE("Redis at the leader: a connection's messages keep their order, whichever store's are held up") {
  for (const bool holds_leader : {false, true}) {
    LeaderScene scene;
    scene.Tell([&] {
      uint64_t third = scene.follower % 3 + 1;
      // Timestamps must not be held up too.
      if (scene.cluster.simulated().oracle().LeaderOf(kPdRegion).value() == third) std::swap(third, scene.follower);
      RedisVisit subscriber = scene.Connect(third);
      scene.Ask(subscriber, {{"SUBSCRIBE", "news"}});
      RedisVisit publisher = scene.Connect(scene.follower);
      RedisVisit other = scene.Connect(scene.follower);
      // An even one leaves from the leader, an odd one from the connected store.
      const auto publish = [&](RedisVisit& visit, int number) {
        const RedisWords command = {"PUBLISH", "news", std::to_string(number)};
        scene.Ask(visit, number % 2 == 0 ? RedisCommands{{"MULTI"}, {"INCR", "k"}, command, {"EXEC"}}
                                         : RedisCommands{command});
      };
      const int held = holds_leader ? 2 : 1;
      scene.Later({}, [&](sim::World& world) {
        world.Clog({NodeId(holds_leader ? scene.leader : scene.follower)}, {NodeId(third)}, sim::Symmetry::kOneWay);
      });
      scene.Sleep(milliseconds(1));
      publish(other, 100 + held);
      publish(publisher, held);
      publish(publisher, held + 1);
      scene.Later({}, [](sim::World& world) { world.HealNetwork(); });
      scene.Sleep(seconds(5));
      for (const int number : {4, 5, 6}) publish(publisher, number);
      for (const int number : {held + 1, 100 + held, 4, 5, 6}) {
        CHECK(scene.Reply(subscriber) == fmt::format("[message news {}]", number));
      }
      CHECK(scene.cluster.ProbeCount("redis.message_overtaken") == 1);
    });
  }
}

TEST_CASE("Redis at the leader: a key that was seen expired is not renewed, by one entry or by two phases") {
  for (const bool splits : {false, true}) {
    LeaderScene scene;
    scene.Tell([&] {
      if (splits) scene.Split("m");
      REQUIRE(scene.Ask(scene.leader, {"SET", "k", "v", "PX", "100"}) == "OK");
      // A lock on "z" holds the renewal up between its read of "k" and its commit.
      const Bytes place = RedisPlace(0, "z");
      ManualTransaction blocker = scene.Manual(scene.clients->transactions.regions(), place);
      blocker.ttl_ms = 400;
      REQUIRE(blocker.Prewrite(place, "never committed", scene.In()).ok());
      RedisVisit renewer = scene.Connect(scene.leader);
      REQUIRE(renewer.Send({{"MULTI"}, {"PERSIST", "k"}, {"GET", "z"}, {"EXEC"}}, scene.In()).ok());
      scene.Sleep(milliseconds(200));
      CHECK(scene.Ask(scene.leader, {"GET", "k"}) == "nil");
      for (int i = 0; i < 3; ++i) scene.Reply(renewer);
      CHECK(scene.Reply(renewer) == "[0 nil]");
      CHECK(scene.Ask(scene.leader, {"GET", "k"}) == "nil");
    });
  }
}

}  // namespace
}  // namespace orrery
