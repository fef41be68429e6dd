#include <doctest/doctest.h>

#include "workloads/redis/channel_invariant.h"
#include "workloads/redis/keyspace_invariant.h"
#include "workloads/redis/stream_invariant.h"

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
    invariant.OnCommand(Only({"INCR", "n"}), Reply(reply), until_ms);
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
    invariant.OnCommand(Only({"SPOP", "m"}), Reply("+" + member), 1000);
    CHECK(invariant.violation().empty());
    invariant.OnCommand(Only({"SRANDMEMBER", "m"}), Reply("+" + member), 1000);
    CHECK_FALSE(invariant.violation().empty());

    KeyspaceInvariant unknown = Populated();
    unknown.OnUnknown(Only({"SPOP", "m"}));
    CHECK(unknown.OnInventory(Only({"SMEMBERS", "m"}), {Reply("*1\r\n+" + member)}, 1100, 1000));
  }
}

TEST_CASE("KeyspaceInvariant: a pipeline runs in order, and is undecided if a key expires meanwhile") {
  const RedisRequest pipeline{.commands = {{"SET", "p", "1"}, {"INCR", "p"}}};
  KeyspaceInvariant invariant = Populated();
  CHECK(invariant.OnPipeline(pipeline, {Reply("+OK"), Reply(":2")}, 1100, 1200));
  CHECK(invariant.violation().empty());
  CHECK(invariant.OnPipeline(pipeline, {Reply("+OK"), Reply(":3")}, 1200, 1300));
  CHECK(invariant.violation().starts_with("INCR p returned '3'"));
  CHECK_FALSE(Populated().OnPipeline(pipeline, {Reply("+OK"), Reply(":2")}, 1900, 2100));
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
  SUBCASE("refused") {
    invariant.OnRefused("b");
    CHECK(invariant.violation() == "entry 5-1 was never added");
  }
}

}  // namespace
}  // namespace orrery
