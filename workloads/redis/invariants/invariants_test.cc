#include <doctest/doctest.h>

#include "workloads/redis/invariants/channel_invariant.h"
#include "workloads/redis/invariants/keyspace_invariant.h"
#include "workloads/redis/invariants/stream_invariant.h"
#include "workloads/redis/redis_user.h"
#include "workloads/redis/watch_model.h"

namespace orrery {
namespace {

RedisRequest Only(RedisWords words) {
  return {.commands = RedisCommands(1, words)};
}

RedisAnswer Reply(const Bytes& line) {
  return RedisVisit::Parse(line + "\r\n");
}

/// At 1000 ms, "n" is 5 and expires at 2000 ms, and "m" is the set of a and b.
KeyspaceInvariant Populated() {
  KeyspaceInvariant invariant(1);
  invariant.OnTransaction({.commands = {{"SET", "n", "5", "PX", "1000"}, {"SADD", "m", "a", "b"}}},
                          {Reply("+OK"), Reply(":2")}, 1000);
  return invariant;
}

TEST_CASE("KeyspaceInvariant: a key expires at its millisecond") {
  const auto holds = [](const Bytes& reply, uint64_t now_ms) {
    KeyspaceInvariant invariant = Populated();
    invariant.OnTransaction(Only({"GET", "n"}), {Reply(reply)}, now_ms);
    return invariant.violation().empty();
  };
  CHECK(holds("+5", 1999));
  CHECK(holds("_", 2000));
  CHECK_FALSE(holds("_", 1999));
  CHECK_FALSE(holds("+5", 2000));
}

TEST_CASE("KeyspaceInvariant: a single command may fall on either side of an expiry within its interval") {
  const auto holds = [](const Bytes& reply, uint64_t until_ms) {
    KeyspaceInvariant invariant = Populated();
    invariant.OnCommands(Only({"INCR", "n"}), {Reply(reply)}, 1000, until_ms);
    return invariant.violation().empty();
  };
  CHECK(holds(":6", 2500));
  CHECK(holds(":1", 2500));
  CHECK_FALSE(holds(":1", 1500));
  CHECK_FALSE(holds(":7", 2500));
}

TEST_CASE("KeyspaceInvariant: an unknown outcome leaves the state before or after") {
  KeyspaceInvariant invariant = Populated();
  invariant.OnUnknown(Only({"INCR", "n"}));
  REQUIRE(invariant.in_doubt());
  KeyspaceInvariant before = invariant;
  KeyspaceInvariant twice = invariant;
  CHECK(invariant.OnInventory(Only({"GET", "n"}), {Reply("+6")}, 1500, 1000));
  CHECK(invariant.violation().empty());
  CHECK_FALSE(before.OnInventory(Only({"GET", "n"}), {Reply("+5")}, 1500, 1000));
  CHECK(before.violation().empty());
  twice.OnInventory(Only({"GET", "n"}), {Reply("+7")}, 1500, 1000);
  CHECK(twice.violation().starts_with("no outcome of [INCR n]"));
}

TEST_CASE("KeyspaceInvariant: a transaction with an unknown outcome is applied whole, at the time of its stamp") {
  const auto holds = [](const Bytes& expiry, const Bytes& members) {
    KeyspaceInvariant invariant = Populated();
    invariant.OnUnknown({.commands = {{"PEXPIRE", "n", "5000"}, {"SADD", "m", "c"}}});
    invariant.OnInventory({.commands = {{"PEXPIRETIME", "n"}, {"SCARD", "m"}}}, {Reply(expiry), Reply(members)}, 1500,
                          1200);
    return invariant.violation().empty();
  };
  CHECK(holds(":6200", ":3"));
  CHECK(holds(":2000", ":2"));
  CHECK_FALSE(holds(":6200", ":2"));
  CHECK_FALSE(holds(":6201", ":3"));
}

TEST_CASE("KeyspaceInvariant: the server may choose any existing member, and SPOP removes that one") {
  for (const Bytes member : {"a", "b"}) {
    KeyspaceInvariant invariant = Populated();
    invariant.OnCommands(Only({"SPOP", "m"}), {Reply("+" + member)}, 1000, 1000);
    CHECK(invariant.violation().empty());
    invariant.OnCommands(Only({"SRANDMEMBER", "m"}), {Reply("+" + member)}, 1000, 1000);
    CHECK_FALSE(invariant.violation().empty());

    KeyspaceInvariant unknown = Populated();
    unknown.OnUnknown(Only({"SPOP", "m"}));
    CHECK(unknown.OnInventory(Only({"SMEMBERS", "m"}), {Reply("*1\r\n+" + member)}, 1100, 1000));
  }
}

TEST_CASE("KeyspaceInvariant: a pipeline runs in order, and a key expires once between its commands") {
  const auto holds = [](const std::vector<Bytes>& lines, uint64_t until_ms) {
    std::vector<RedisAnswer> replies;
    for (const Bytes& line : lines) replies.push_back(Reply(line));
    KeyspaceInvariant invariant = Populated();
    CHECK(invariant.OnCommands({.commands = RedisCommands(3, {"INCR", "n"})}, replies, 1100, until_ms));
    return invariant.violation().empty();
  };
  CHECK(holds({":6", ":7", ":8"}, 1200));
  CHECK(holds({":6", ":1", ":2"}, 2100));
  CHECK_FALSE(holds({":6", ":1", ":2"}, 1200));
  CHECK_FALSE(holds({":6", ":8", ":9"}, 2100));
  CHECK_FALSE(holds({":6", ":1", ":1"}, 2100));
}

TEST_CASE("WatchModel: EXEC must be aborted after a change or an expiry, and only then") {
  RedisReference state = Populated().reference();
  WatchModel watch;
  const auto run = [&](const RedisWords& words) {
    state.Run(Only(words), 1100);
    watch.OnCommands({words}, state, 1100);
  };
  for (const char* key : {"n", "m", "absent"}) watch.OnWatch(key, state, 1000, 1010);
  run({"SET", "other", "1"});
  CHECK(watch.JudgeExecution(state, 1999).empty());
  CHECK_FALSE(watch.JudgeAbort(state, 1999).empty());
  CHECK_FALSE(watch.JudgeExecution(state, 2000).empty());
  CHECK(watch.JudgeAbort(state, 2000).empty());
  run({"SET", "absent", "1"});
  CHECK_FALSE(watch.JudgeExecution(state, 1200).empty());
  run({"DEL", "absent"});
  CHECK(watch.JudgeExecution(state, 1200).empty());
  run({"SADD", "m", "c"});
  run({"SREM", "m", "c"});
  watch.OnWatch("m", state, 1100, 1100);
  CHECK(watch.JudgeExecution(state, 1200) == "EXEC ran, although the watched key 'm' had changed");
}

TEST_CASE("CheckAsUser: what the grants cover is answered, and nothing else is read or changed") {
  const std::vector<RedisUser> users = KeyspaceUsers("u", "k/", 1);
  const auto judge = [&](const Bytes& user, const RedisWords& words, const Bytes& reply) {
    RedisReference state(1);
    state.Run(Only({"MSET", "k/s1", "1", "k/s2", "2"}), 1000);
    RedisRequest request = Only(words);
    request.user = &*std::ranges::find(users, user, &RedisUser::name);
    const std::string wrong = CheckAsUser(state, request, {Reply(reply)}, 1000);
    return wrong.substr(std::min(wrong.size(), wrong.find("although")));
  };
  CHECK(judge("u-reader", {"GET", "k/s2"}, "+2") == "");
  CHECK(judge("u-reader", {"GET", "k/s2"}, "-NOPERM no") == "although the user's grants cover it");
  CHECK(judge("u-reader", {"DEL", "k/s2"}, "-NOPERM no") == "");
  CHECK(judge("u-reader", {"DEL", "k/s2"}, ":1") == "although it changes a key that the user may not write");
  CHECK(judge("u-mostly-writer", {"SET", "k/s2", "3"}, "+OK") == "");
  CHECK(judge("u-mostly-writer", {"INCR", "k/s2"}, ":3") ==
        "although its reply depends on a key that the user may not read");
  CHECK(judge("u-narrow", {"EXISTS", "k/m2"}, ":0") == "although the user has no grant on 'k/m2'");
  CHECK(judge("u-narrow", {"MOVE", "k/s1", "14"}, ":1") == "although it changes a key that the user may not write");
}

TEST_CASE("ChannelInvariant: messages may be lost, but not invented, repeated, reordered or miscounted") {
  ChannelInvariant invariant;
  for (const char* text : {"a", "b", "c"}) invariant.OnSent(text, 1);
  invariant.OnSent("other", 2);
  invariant.OnReceived("other", false);
  invariant.OnReceived("b", false);
  invariant.OnReceived("b", true);
  invariant.OnPublished("a", 0, false);
  invariant.OnPublished("b", 2, true);
  invariant.OnDrained();
  REQUIRE(invariant.violation().empty());
  SUBCASE("discarded") {
    invariant.OnNotPublished("c");
    invariant.OnReceived("c", false);
    CHECK(invariant.violation() == "message 'c' was received but not published");
  }
  SUBCASE("repeated") {
    invariant.OnReceived("b", true);
    CHECK(invariant.violation() == "message 'b' was received twice");
  }
  SUBCASE("reordered") {
    invariant.OnReceived("a", false);
    CHECK(invariant.violation() == "message 'a' was received after a later one of the same publisher");
  }
  SUBCASE("miscounted") {
    invariant.OnPublished("c", 2, false);
    invariant.OnDrained();
    CHECK(invariant.violation() == "message 'c' was counted for 2 subscriptions and reached 0");
  }
}

TEST_CASE("StreamInvariant: ids grow, and entries stay and appear once") {
  const StreamInvariant::Entry first{.id = {5, 0}, .value = "a"};
  const StreamInvariant::Entry second{.id = {5, 1}, .value = "b"};
  StreamInvariant invariant;
  for (const char* value : {"a", "b", "c"}) invariant.OnSent(value);
  invariant.OnAdded(first, {});
  invariant.OnRead({}, {first, second}, invariant.newest());
  REQUIRE(invariant.violation().empty());
  SUBCASE("lower id") {
    invariant.OnAdded({.id = {4, 0}, .value = "c"}, invariant.newest());
    CHECK(invariant.violation() == "entry 4-0 was added after 5-1");
  }
  SUBCASE("lost") {
    invariant.OnRead({}, {first}, invariant.newest());
    CHECK(invariant.violation() == "entry 5-1 is missing from a read of the entries after 0-0");
  }
  SUBCASE("repeated") {
    invariant.OnRead(second.id, {{.id = {6, 0}, .value = "a"}}, invariant.newest());
    CHECK(invariant.violation() == "entry 6-0 repeats 5-0");
  }
  SUBCASE("added behind a reader") {
    invariant.OnAdded({.id = {4, 0}, .value = "c"}, {});
    CHECK(invariant.violation() == "entry 4-0 was missing from an earlier read");
  }
  SUBCASE("refused") {
    invariant.OnRefused("b");
    CHECK(invariant.violation() == "entry 5-1 was never added");
  }
}

}  // namespace
}  // namespace orrery
