#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "runtime/base/tunable_size.h"
#include "server/redis/data/member_rows.h"
#include "server/redis/testing/memory_client.h"
#include "workloads/redis/invariants/row_check.h"
#include "workloads/redis/operations/large_value_draws.h"
#include "workloads/redis/reference.h"

// Strings in pages, sparse lists and indexed sorted sets: they answer as the formats of cluster version 2 do, and cost
// what Redis documents.

namespace orrery::testing {
namespace {

using std::to_string;

/// Returns the types that its records were stored with.
std::set<char> CompareFormats(RedisType type, uint64_t seed, size_t size) {
  constexpr int kSteps = 250;
  const UniformSizes sizes(size);
  LargeValueDraws draws(Random(seed), size == 0 ? 1500 : 60, "k");
  RedisMemoryClient older;
  RedisMemoryClient newer;
  int step = 0;
  older.shared.has_version_3 = [] { return false; };
  newer.shared.has_version_3 = [&step] { return step >= kSteps / 5; };
  std::set<char> stored;
  for (; step < kSteps; ++step) {
    std::vector<RespCommand> commands(static_cast<size_t>(step % 3 == 0 ? 4 : 1));
    std::ranges::generate(commands, [&] { return draws.Draw(type); });
    INFO("seed ", seed, " size ", size, " step ", step, ": ", DescribeRedisWords(commands.back()).substr(0, 80));
    for (RedisMemoryClient* client : {&older, &newer}) client->storage.set_now_ms(1000 + static_cast<uint64_t>(step));
    const Bytes expected = older.Together(commands);
    REQUIRE(expected.find("CORRUPTION") == Bytes::npos);
    REQUIRE((newer.Together(commands) == expected));
    if (size != 0 || step % 10 == 0) REQUIRE(CheckRedisRows(newer.storage.rows()) == "");
    for (const RedisMemoryClient* client : {&older, &newer}) {
      const auto record = client->storage.rows().find(RedisPlace(0, "k"));
      if (record == client->storage.rows().end()) continue;
      stored.insert(record->second.front());
      if (!client->shared.HasVersion3()) REQUIRE(record->second.front() == static_cast<char>(type));
    }
  }
  return stored;
}

TEST_CASE("Redis large values: the formats of version 3 answer as those of version 2, also across the upgrade") {
  for (const RedisType type : {RedisType::kString, RedisType::kList, RedisType::kSortedSet}) {
    for (size_t size = 0; size < 4; ++size) {
      std::set<char> stored;
      for (uint64_t seed = 0; seed < (size == 0 ? 1 : 3); ++seed)
        stored.merge(CompareFormats(type, seed * 4 + size, size));
      CHECK(stored.size() == 2);
    }
  }
}

struct CommandCost {
  uint64_t rows_read = 0;
  uint64_t rows_written = 0;
  uint64_t bytes = 0;
};

CommandCost CostOf(RedisMemoryClient& client, const RespCommand& words, const Bytes& reply) {
  RedisMemoryStorage::ScanCost& cost = client.cost;
  cost.steps = cost.gets = cost.writes = cost.bytes = 0;
  CHECK_MESSAGE(client(words) == reply + "\r\n", words.front());
  return {.rows_read = cost.steps + cost.gets, .rows_written = cost.writes, .bytes = cost.bytes};
}

TEST_CASE("Redis large values: a part of a string of up to 512 MiB costs a page or two") {
  RedisMemoryClient client;
  client({"set", "k", Bytes(size_t{4} << 20, 'x')});
  const std::pair<RespCommand, Bytes> parts[] = {{{"getrange", "k", "3000000", "3000001"}, "$2\r\nxx"},
                                                 {{"setbit", "k", "4294967295", "1"}, ":0"},
                                                 {{"strlen", "k"}, ":536870912"},
                                                 {{"setbit", "k", "8000001", "0"}, ":1"},
                                                 {{"getbit", "k", "4294967295"}, ":1"},
                                                 {{"setrange", "k", "49151", "ab"}, ":536870912"},
                                                 {{"bitfield", "k", "INCRBY", "u16", "#24576", "1"}, "*1\r\n:25209"},
                                                 {{"bitcount", "k", "-5000", "-1"}, ":1"},
                                                 {{"bitpos", "k", "1"}, ":1"},
                                                 {{"pexpire", "k", "1000"}, ":1"}};
  for (const auto& [words, reply] : parts) CHECK(CostOf(client, words, reply).bytes <= 5 * kRedisPageBytesMax);
  CHECK(client({"bitpos", "k", "1", "5000000"}) == ":4294967295\r\n");
  for (const RespCommand& words : {RespCommand{"append", "k", "x"}, {"setrange", "k", "536870911", "xx"}}) {
    CHECK(client.Together({&words, 1}) ==
          "-ERR string exceeds maximum allowed size (proto-max-bulk-len): the limit is 512 MiB\r\n");
  }
  client.shared.has_version_3 = [] { return false; };
  const RespCommand far = {"setbit", "other", "100000000", "1"};
  CHECK(client.Together({&far, 1}).find("ctl upgrade finalize") != Bytes::npos);
}

TEST_CASE("Redis large values: a change within a list costs what finding its element costs") {
  RedisMemoryClient client;
  RespCommand push = {"rpush", "k"};
  for (int i = 0; i < 50'000; ++i) push.push_back(to_string(i));
  client(push);
  CHECK(CostOf(client, {"lpos", "k", "3"}, ":3").rows_read < 20);
  CHECK(CostOf(client, {"lrem", "k", "-1", "49998"}, ":1").rows_written < 5);
  CHECK(CostOf(client, {"lrem", "k", "1", "25000"}, ":1").rows_written < 60);  // It makes the index.
  for (const CommandCost& cost : {CostOf(client, {"lrem", "k", "1", "1000"}, ":1"),
                                  CostOf(client, {"linsert", "k", "AFTER", "1001", "x"}, ":49998")}) {
    CHECK(cost.rows_read < 1500);
    CHECK(cost.rows_written <= 5);
  }
  CHECK(CostOf(client, {"lindex", "k", "30000"}, "$5\r\n30001").rows_read < 140);
  CHECK(CostOf(client, {"lrange", "k", "24999", "25000"}, "*2\r\n$5\r\n24999\r\n$5\r\n25001").rows_read < 140);
  uint64_t written = 0;
  for (int i = 1; i <= 1500; ++i) {
    written += CostOf(client, {"linsert", "k", "AFTER", "200", "y"}, ":" + to_string(49'998 + i)).rows_written;
  }
  CHECK(written < uint64_t{1500} * 6);
  // A stack on top of it uses the same rows again.
  for (int i = 0; i < 100; ++i) {
    client({"lpush", "k", "top"});
    CHECK(CostOf(client, {"lpop", "k"}, "$3\r\ntop").rows_read < 10);
  }
  CHECK(CostOf(client, {"lindex", "k", "1"}, "$1\r\n1").rows_read < 10);
  CHECK(CheckRedisRows(client.storage.rows()) == "");
}

TEST_CASE("Redis large values: ranks and counts read two buckets, also once an old sorted set has been written to") {
  constexpr int kMembers = 50'000;
  for (const bool is_old : {false, true}) {
    RedisMemoryClient client;
    client.shared.has_version_3 = [is_old] { return !is_old; };
    RespCommand add = {"zadd", "k"};
    for (int i = 0; i < kMembers; ++i) add.insert(add.end(), {is_old ? to_string(i) : "0", to_string(100'000 + i)});
    client(add);
    client.shared.has_version_3 = nullptr;
    for (int i = 0; is_old && i < kMembers / 1000; ++i) {
      CHECK(CostOf(client, {"zadd", "k", to_string(kMembers + i), "149999"}, ":0").rows_read < 1200);
    }
    const RespCommand count =
        is_old ? RespCommand{"zcount", "k", "(999", "40000"} : RespCommand{"zlexcount", "k", "(100999", "[140000"};
    const std::pair<RespCommand, Bytes> reads[] = {{{"zrank", "k", "130000"}, ":30000"},
                                                   {{"zrevrank", "k", "130000"}, ":19999"},
                                                   {count, ":39001"},
                                                   {{"zcount", "k", "-inf", "+inf"}, ":50000"},
                                                   {{"zrange", "k", "25000", "25000"}, "*1\r\n$6\r\n125000"},
                                                   {{"zrevrange", "k", "25000", "25000"}, "*1\r\n$6\r\n124999"}};
    for (const auto& [words, reply] : reads) CHECK(CostOf(client, words, reply).rows_read < 270);
    CHECK(CostOf(client, {"zadd", "k", "7", "new"}, ":1").rows_written <= 6);
    CHECK(CheckRedisRows(client.storage.rows()) == "");
  }
}

}  // namespace
}  // namespace orrery::testing
