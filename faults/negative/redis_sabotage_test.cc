// Each invariant of the Redis workload fails when the stores execute another command than the client sent.

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

#include "faults/negative/sabotaged_run.h"
#include "workloads/redis/redis_workload.h"

namespace orrery::faults {
namespace {

using Rewrite = std::function<void(RedisWords&)>;

/// What the workload reports if it draws only `kinds`, and every command called `name` is rewritten.
std::string RedisViolation(std::vector<OperationKind> kinds, const Bytes& name, const Rewrite& rewrite,
                           uint32_t operations = 8) {
  const auto command = [&](RedisWords& words) {
    if (words[0] == name) rewrite(words);
  };
  return ViolationUnder({.workload = "redis", .kinds = std::move(kinds), .keys = 1, .operations = operations},
                        {.command = command});
}

Rewrite RunAs(const Bytes& name) {
  return [name](RedisWords& words) { words[0] = name; };
}

Rewrite IgnoreOption(const Bytes& option) {
  return [option](RedisWords& words) { std::erase(words, option); };
}

void ChangeLastWord(RedisWords& words) {
  words.back() += "0";
}

TEST_CASE("Redis sabotage: a command is refused, or never answered") {
  CHECK(RedisViolation({OperationKind::kIncrement}, "INCR", RunAs("INCRBY")) == "redis-answer");
  const auto swallow = [](RedisWords& words) { words.clear(); };
  CHECK(RedisViolation({OperationKind::kIncrement}, "INCR", swallow, 1) == "redis-lost-reply");
}

TEST_CASE("Redis sabotage: the condition of a write is ignored") {
  CHECK(RedisViolation({OperationKind::kClaim}, "SET", IgnoreOption("NX")) == "lock-shared");
  CHECK(RedisViolation({OperationKind::kPut, OperationKind::kReadAll}, "ZADD", IgnoreOption("GT")) == "board");
  CHECK(RedisViolation({OperationKind::kSwap}, "WATCH", RunAs("EXISTS")) == "ticket-twice");
}

TEST_CASE("Redis sabotage: a free lock is refused, or a watch is not kept") {
  const auto never = [](RedisWords& words) { std::ranges::replace(words, Bytes("NX"), Bytes("XX")); };
  CHECK(RedisViolation({OperationKind::kClaim}, "SET", never, 1) == "lock-refused");
  CHECK(RedisViolation({OperationKind::kResume}, "WATCH", RunAs("EXISTS"), 40) == "redis-keyspace");
}

TEST_CASE("Redis sabotage: a pop leaves its element in the queue") {
  const auto peek = [](RedisWords& words) { words = {"LINDEX", words[1], "0"}; };
  CHECK(RedisViolation({OperationKind::kAdd, OperationKind::kDelete}, "LPOP", peek, 24) == "queue");
}

TEST_CASE("Redis sabotage: one write of a transaction or a pipeline has no effect") {
  const auto elsewhere = [](RedisWords& words) { words[1] += " elsewhere"; };
  CHECK(RedisViolation({OperationKind::kWriteGroup}, "APPEND", elsewhere) == "shelf");
  const auto by_zero = [](RedisWords& words) { words.back() = "0"; };
  CHECK(RedisViolation({OperationKind::kTransact}, "HINCRBY", by_zero, 3) == "pipeline");
}

TEST_CASE("Redis sabotage: a discarded transaction is executed") {
  CHECK(RedisViolation({OperationKind::kAssert}, "DISCARD", RunAs("EXEC"), 1) == "redis-connection");
}

TEST_CASE("Redis sabotage: another value is stored or delivered than was sent") {
  CHECK(RedisViolation({OperationKind::kResume}, "HSET", ChangeLastWord, 40) == "redis-keyspace");
  CHECK(RedisViolation({OperationKind::kResend}, "PUBLISH", ChangeLastWord) == "redis-channel");
  CHECK(RedisViolation({OperationKind::kImport}, "XADD", ChangeLastWord) == "redis-stream");
  CHECK(RedisViolation({LargeValueOperations::kKind}, "SETRANGE", RunAs("SETBIT")) == "redis-large-value");
  CHECK(RedisViolation({RedeliveryOperations::kKind}, "LPUSH", ChangeLastWord) == "redis-redelivery");
}

TEST_CASE("Redis sabotage: a client that caches is not tracked") {
  const auto turn_off = [](RedisWords& words) { words = {"CLIENT", "TRACKING", "OFF"}; };
  CHECK(RedisViolation({CacheOperations::kKind}, "CLIENT", turn_off) == "redis-cache");
}

TEST_CASE("Redis sabotage: drawn keys are not broadcast, or a client's own writes are invalidated late") {
  const auto other_prefix = [](RedisWords& words) {
    if (words.back().ends_with("drawn/")) words.back() += "other";
  };
  CHECK(RedisViolation({CacheOperations::kKind}, "CLIENT", other_prefix) == "redis-cache-stale");
  const auto late = [](RedisWords& words) {
    if (words[1] == "TRACKING") words.emplace_back("NOLOOP");
  };
  CHECK(RedisViolation({CacheOperations::kKind}, "CLIENT", late) == "redis-cache-own-write");
}

TEST_CASE("Redis sabotage: a finalized cluster asks for an upgrade") {
  const auto refuse = [](RedisWords& words) {
    words = {"EVAL", "return {err = 'ERR this needs cluster version 3: run `orrery ctl upgrade finalize`'}", "0"};
  };
  CHECK(RedisViolation({CacheOperations::kKind}, "CLIENT", refuse) == "redis-answer");
}

TEST_CASE("Redis sabotage: a delivered entry does not become pending") {
  const auto no_ack = [](RedisWords& words) { words.insert(words.begin() + 4, "NOACK"); };
  CHECK(RedisViolation({GroupOperations::kKind}, "XREADGROUP", no_ack) == "redis-group");
}

TEST_CASE("Redis sabotage: a group's read misses entries, or its stream gets extra ones") {
  const auto nothing = [](RedisWords& words) { words = {"GET", "absent"}; };
  CHECK(RedisViolation({GroupOperations::kKind}, "XREADGROUP", nothing, 4) == "redis-group");
  const auto twice = [](RedisWords& words) {
    if (!words[1].ends_with("jobs")) return;
    const Bytes add = "redis.call('XADD', KEYS[1], '*', 'job', '1')";
    words = {"EVAL", add + " return " + add, "1", words[1]};
  };
  CHECK(RedisViolation({GroupOperations::kKind}, "XADD", twice, 4) == "redis-group");
}

TEST_CASE("Redis sabotage: a transfer script credits both accounts") {
  const auto credit = [](RedisWords& words) {
    if (const size_t at = words[1].find("DECRBY"); at != Bytes::npos) words[1].replace(at, 2, "IN");
  };
  CHECK(RedisViolation({ScriptOperations::kKind}, "EVAL", credit) == "redis-script");
}

TEST_CASE("Redis sabotage: racing commands have no sequential order, or a read misses a commit") {
  CHECK(RedisViolation({SequentialOperations::kKind}, "INCR", RunAs("DECR")) == "redis-sequential");
  CHECK(RedisViolation({SequentialOperations::kKind}, "GET", ChangeLastWord, 40) == "redis-read-order");
}

}  // namespace
}  // namespace orrery::faults
