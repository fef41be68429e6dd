#include "workloads/redis/invariants/expiry_check.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

#include "workloads/redis/reference.h"

namespace orrery {
namespace {

/// Whether the check of `claimed` passes if the server runs `executed`. Both name the key "s" or "h", which expires.
bool ExpiryCheckAccepts(const RedisWords& claimed, const RedisWords& executed) {
  constexpr uint64_t kNowMs = 1'000'000;
  RedisReference server(0);
  const auto run = [&server](const RedisWords& words) { return server.Run({.commands = {words}}, kNowMs).front(); };
  run({"SET", "s", "1", "PX", "5400"});
  run({"HSET", "h", "f", "1"});
  run({"HPEXPIRE", "h", "5400", "FIELDS", "1", "f"});
  const RedisExpiryCheck check(claimed, server.KeysOf({claimed}), kNowMs, run);
  return check.Check(run(executed)).empty();
}

TEST_CASE("RedisExpiryCheck: a command passes, and fails if it has the effect or the reply of a similar one") {
  const std::vector<RedisCommands> pairs = {
      {{"SET", "s", "2", "EX", "7"}, {"SET", "s", "2", "PX", "7"}},
      {{"SET", "s", "2", "KEEPTTL"}, {"SET", "s", "2"}},
      {{"SET", "s", "2"}, {"SET", "s", "2", "KEEPTTL"}},
      {{"SETEX", "s", "7", "2"}, {"SETEX", "s", "14", "2"}},
      {{"GETEX", "s", "EXAT", "2000"}, {"GETEX", "s", "EX", "2000"}},
      {{"EXPIRE", "s", "9", "GT"}, {"EXPIRE", "s", "9", "LT"}},
      {{"PEXPIRE", "s", "0"}, {"PEXPIRE", "s", "1"}},
      {{"PEXPIRE", "s", "1"}, {"PEXPIRE", "s", "0"}},
      {{"INCR", "s"}, {"GETSET", "s", "2"}},
      {{"RENAME", "s", "t"}, {"SET", "t", "1"}},
      {{"TTL", "s"}, {"PTTL", "s"}},
      {{"HEXPIRE", "h", "7", "FIELDS", "1", "f"}, {"HPEXPIRE", "h", "7", "FIELDS", "1", "f"}},
      {{"HTTL", "h", "FIELDS", "1", "f"}, {"HPTTL", "h", "FIELDS", "1", "f"}},
  };
  for (const RedisCommands& pair : pairs) {
    INFO(DescribeRedisWords(pair[0]));
    CHECK(ExpiryCheckAccepts(pair[0], pair[0]));
    CHECK_FALSE(ExpiryCheckAccepts(pair[0], pair[1]));
  }
}

}  // namespace
}  // namespace orrery
