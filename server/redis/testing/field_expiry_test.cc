#include <doctest/doctest.h>

#include <string>

#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/commands/collections/hash.h"
#include "server/redis/commands/dump/rdb.h"
#include "server/redis/data/field_expiries.h"
#include "server/redis/testing/service_fixture.h"

namespace orrery::testing {
namespace {

/// Gives the hash `count` more fields, which expire after `ms`.
void AddExpiringFields(const RedisRig& rig, const Bytes& key, const Bytes& stem, int count, int ms) {
  RedisWords set = {"HSET", key};
  RedisWords expire = {"HPEXPIRE", key, std::to_string(ms), "FIELDS", std::to_string(count)};
  for (int i = 0; i < count; ++i) {
    expire.push_back(stem + std::to_string(i));
    set.insert(set.end(), {expire.back(), "value"});
  }
  CHECK(rig.Ask(set).number == count);
  CHECK(rig.Ask(expire).parts.back().number == 1);
}

TEST_CASE("Redis field expiry: no command shows an expired field that is still stored") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"HSET", "h", "kept", "1"});
    rig.Ask({"RPUSH", "names", "h"});
    const int64_t plain_bytes = rig.Ask({"MEMORY", "USAGE", "h"}).number;
    const Bytes plain_payload = rig.Ask({"DUMP", "h"}).text;
    AddExpiringFields(rig, "h", "a", 3, 50);
    CHECK(rig.Ask({"HLEN", "h"}).number == 4);
    rig.runtime.scheduler.SleepFor(milliseconds(50));
    const std::pair<RedisWords, std::string> reads[] = {
        {{"HLEN", "h"}, "1"},
        {{"HGETALL", "h"}, "[kept 1]"},
        {{"HMGET", "h", "a0", "kept"}, "[nil 1]"},
        {{"HEXISTS", "h", "a1"}, "0"},
        {{"HSCAN", "h", "0"}, "[0 [kept 1]]"},
        {{"HRANDFIELD", "h", "-3"}, "[kept kept kept]"},
        {{"HPTTL", "h", "FIELDS", "2", "a0", "kept"}, "[-2 -1]"},
        {{"HPERSIST", "h", "FIELDS", "1", "a0"}, "[-2]"},
        {{"HDEL", "h", "a0"}, "0"},
        {{"SORT", "names", "BY", "nosort", "GET", "*->a0", "GET", "*->kept"}, "[nil 1]"},
        {{"MEMORY", "USAGE", "h"}, std::to_string(plain_bytes)},
        {{"DUMP", "h"}, plain_payload}};
    for (const auto& read : reads) CHECK_MESSAGE(rig.Ask(read.first).ToString() == read.second, read.first.front());
    CHECK(rig.Rows().size() == 2 + 2 + 3 * 3);
    CHECK(rig.Ask({"HINCRBY", "h", "a0", "5"}).number == 5);
    CHECK(rig.Ask({"HPTTL", "h", "FIELDS", "1", "a0"}).ToString() == "[-1]");
    CHECK(rig.Rows().size() == 2 + 3);
  });
}

TEST_CASE("Redis field expiry: a hash ends with its last field, also when that is deleted or renewed") {
  WithEachRedis([](const RedisRig& rig) {
    for (const char* key : {"expires", "deleted", "renewed"}) AddExpiringFields(rig, key, "a", 40, 200);
    rig.Ask({"HSET", "deleted", "last", "1"});
    rig.Ask({"HPEXPIRE", "renewed", "400", "FIELDS", "1", "a7"});
    rig.runtime.scheduler.SleepFor(milliseconds(200));
    CHECK(rig.Ask({"KEYS", "*"}).ToString() == "[deleted renewed]");
    CHECK(rig.Ask({"TTL", "renewed"}).number == -1);
    CHECK(rig.Ask({"HDEL", "deleted", "last"}).number == 1);
    rig.runtime.scheduler.SleepFor(milliseconds(200));
    CHECK(rig.Ask({"EXISTS", "expires", "deleted", "renewed"}).number == 0);
  });
}

TEST_CASE("Redis field expiry: the sweeper removes the fields of a hash that nobody writes, in several steps") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"HSET", "h", "kept", "1"});
    AddExpiringFields(rig, "h", "a", 9000, 1000);
    AddExpiringFields(rig, "h", Bytes(5000, 'l'), 3, 1000);
    AddExpiringFields(rig, "gone", "a", 3, 1000);
    rig.runtime.scheduler.SleepFor(seconds(5));
    const std::vector<KeyValue> rows = rig.Rows();
    REQUIRE(rows.size() == 2);
    CHECK(rows.front().value.front() == 'h');
    CHECK(rig.Ask({"INFO", "stats"}).text.find("expired_keys:1\r") != Bytes::npos);
  });
}

TEST_CASE("Redis field expiry: a write that found a field alive runs again if that expires before its commit") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"HSET", "h", "kept", "1"});
    AddExpiringFields(rig, "h", "a", 1, 100);
    const Bytes place = RedisPlace(0, "h");
    int attempts = 0;
    const auto look_and_write = [&](RedisTransaction& transaction) {
      RedisRecord record = transaction.Find(place).value().value();
      CHECK(RedisFieldExpiries(transaction, place, record).Of({"a0"}).value().size() == 1);
      if (++attempts == 1) {
        rig.runtime.scheduler.SleepFor(milliseconds(100));
        CHECK(rig.Ask({"HEXISTS", "h", "a0"}).number == 0);
      }
      return transaction.Put(place, record);
    };
    CHECK(rig.service.Atomically({}, look_and_write).ok());
    CHECK(attempts == 2);
  });
}

TEST_CASE("Redis field expiry: a write of many fields commits although one of them expires during each attempt") {
  WithEachRedis([](const RedisRig& rig) {
    std::vector<Bytes> fields;
    for (int i = 0; i < 400; ++i) {
      AddExpiringFields(rig, "h", std::to_string(i) + "/", 1, 1000 + 50 * i);
      fields.push_back(std::to_string(i) + "/0");
    }
    rig.runtime.scheduler.SleepFor(seconds(1));
    const Bytes place = RedisPlace(0, "h");
    for (const Duration attempt : {Duration(milliseconds(100)), Duration(seconds(4))}) {
      const auto look_and_write = [&](RedisTransaction& transaction) {
        RedisRecord record = transaction.Find(place).value().value();
        CHECK(RedisFieldExpiries(transaction, place, record).Of(fields).value().size() > 100);
        rig.runtime.scheduler.SleepFor(attempt);
        CHECK(rig.Ask({"HLEN", "h"}).number > 0);
        RedisRecord copy{.value = "made"};
        return transaction.Put(RedisPlace(0, "other"), copy);
      };
      CHECK(rig.service.Atomically({place}, look_and_write).ok());
    }
  });
}

TEST_CASE("Redis field expiry: a transaction may outlast an expiry that it has set itself") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"HSET", "h", "a", "1", "b", "1"});
    const Bytes script = "redis.call('HPEXPIRE', 'h', 1, 'FIELDS', 1, 'a') return redis.call('HINCRBY', 'h', 'a', 1)";
    CHECK(rig.Ask({"EVAL", script, "0"}).number == 2);
  });
}

TEST_CASE("Redis field expiry: RESTORE reads Valkey's hashes") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    using std::string_literals::operator""s;
    // What Valkey 9.1.0 dumps after HSET h stays 1 ends two, and HPEXPIREAT h 4102444800000 FIELDS 1 ends.
    const Bytes dumped =
        "\x16\x02\x05stays\xc0\x01\xff\xff\xff\xff\xff\xff\xff\xff\x04"
        "ends\x03two\x00\xd8\xc3,\xbb\x03\x00\x00P\x00"
        "D\x89\x7fmn:\x14I"s;
    CHECK(rig.Ask({"RESTORE", "h", "0", dumped}).text == "OK");
    CHECK(rig.Ask({"HGET", "h", "ends"}).text == "two");
    CHECK(rig.Ask({"HPEXPIRETIME", "h", "FIELDS", "1", "stays"}).ToString() == "[-1]");
    CHECK(rig.Ask({"HPEXPIRETIME", "h", "FIELDS", "1", "ends"}).ToString() == "[4102444800000]");

    const auto restore = [&](RdbType type, std::optional<int64_t> expires_ms, uint8_t version) {
      RdbWriter out;
      out.Type(type);
      out.Length(1);
      out.String("field");
      out.String("value");
      if (expires_ms) out.Fixed64(static_cast<uint64_t>(*expires_ms));
      return rig.Ask({"RESTORE", "h", "0", out.Seal(static_cast<RdbVersion>(version)), "REPLACE"}).text;
    };
    constexpr RdbType kHash = RdbType::kValkeyHashWithExpiries;
    CHECK(restore(kHash, INT64_MAX, 80) == "OK");
    CHECK(rig.Ask({"HPEXPIRETIME", "h", "FIELDS", "1", "field"}).ToString() == "[70368744177663]");
    CHECK(restore(kHash, 0, 80) == "OK");
    CHECK(rig.Ask({"EXISTS", "h"}).number == 0);
    CHECK(restore(kHash, -2, 80) == "ERR Bad data format");
    CHECK(restore(kHash, std::nullopt, 80) == "ERR Bad data format");
    CHECK(restore(kHash, -1, 12).starts_with("ERR Bad data format: the RDB type 22 is not supported"));
    CHECK(restore(RdbType::kHashWithExpiries, -1, 80).starts_with("ERR Bad data format: the RDB type 24"));
    CHECK(restore(RdbType::kArray, -1, 14) == "ERR Bad data format: arrays are not supported");
  });
}

TEST_CASE("Redis field expiry: it is refused before cluster version 3, and can still be removed") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    AddExpiringFields(rig, "h", "a", 1, 100'000);
    const Bytes payload = rig.Ask({"DUMP", "h"}).text;
    rig.service.shared().has_version_3 = [] { return false; };
    CHECK(rig.Ask({"HPERSIST", "h", "FIELDS", "1", "a0"}).ToString() == "[1]");
    CHECK(rig.Ask({"HEXPIRE", "h", "10", "FIELDS", "1", "a0"}).Outcome().message().ends_with(kRedisFieldExpiryRefusal));
    CHECK(rig.Ask({"RESTORE", "copy", "0", payload}).Outcome().message().ends_with(kRedisFieldExpiryRefusal));
    rig.service.shared().knows_version = [] { return false; };
    CHECK(rig.Ask({"HEXPIRE", "h", "10", "FIELDS", "1", "a0"}).text.starts_with("TRYAGAIN"));
    CHECK(rig.Ask({"SETRANGE", "s", "9000000", "x"}).text.starts_with("TRYAGAIN"));
    CHECK(rig.Rows().size() == 2);
  });
}

}  // namespace
}  // namespace orrery::testing
