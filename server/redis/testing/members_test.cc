#include <doctest/doctest.h>

#include <set>

#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/data/dead_rows.h"
#include "server/redis/data/member_rows.h"
#include "server/redis/testing/service_fixture.h"

// Long and random members, on both storages.

namespace orrery::testing {
namespace {

std::vector<Bytes> TextsOf(const RedisAnswer& answer) {
  std::vector<Bytes> texts;
  for (const RedisAnswer& part : answer.parts) texts.push_back(part.text);
  return texts;
}

TEST_CASE("Redis: ZADD NX leaves a member alone before it looks at the sum") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"ZADD", "z", "-inf", "m"});
    CHECK(rig.Ask({"ZADD", "z", "NX", "INCR", "inf", "m"}).ToString() == "nil");
    for (const char* option : {"XX", "GT", "LT"}) {
      CHECK(rig.Ask({"ZADD", "z", option, "INCR", "inf", "m"}).text.ends_with("(NaN)"));
    }
  });
}

TEST_CASE("Redis: the sweeper does not pause between portions of expired keys") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    rig.Ask({"EVAL", "for i = 1, 6000 do redis.call('set', 'page' .. i, 1, 'ex', 1) end", "0"});
    const uint64_t& removed = rig.service.shared().sweeps->removed_rows;
    while (removed == 0) rig.runtime.scheduler.SleepFor(milliseconds(100));
    rig.runtime.scheduler.SleepFor(milliseconds(400));
    CHECK(removed == 6000);
  });
}

TEST_CASE("Redis: a late renewal cannot bring back a collection whose members were swept") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"SADD", "s", "member"});
    rig.Ask({"PEXPIRE", "s", "200"});
    const std::vector<Bytes> member = {rig.Rows().back().key};
    const auto sweep = [&](RedisTransaction& transaction) { return EraseDeadRedisRows(transaction, member).status(); };
    int attempts = 0;
    const auto renew = [&](RedisTransaction& transaction) -> Status {
      ++attempts;
      ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, transaction.Find(RedisPlace(0, "s")));
      if (!record) return Status::Ok();
      rig.runtime.scheduler.SleepFor(milliseconds(250));
      ORRERY_RETURN_IF_ERROR(rig.service.Atomically({}, sweep));
      record->expires_ms = 0;
      return transaction.Put(RedisPlace(0, "s"), *record);
    };
    CHECK(rig.service.Atomically({}, renew).ok());
    CHECK(attempts == 2);
    CHECK(rig.Rows().empty());
  });
}

TEST_CASE("Redis: SCAN passes over the rows of removed collections in one call") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"EVAL", "for i = 1, 300 do redis.call('hset', 'job' .. i, 'a', 1, 'b', 2) end", "0"});
    CHECK(rig.Ask({"FLUSHDB"}).Is("OK"));
    CHECK(rig.Ask({"MSET", "x", "1", "y", "1", "z", "1"}).Is("OK"));
    const RedisAnswer first = rig.Ask({"SCAN", "0", "COUNT", "2"});
    CHECK(first.parts.at(1).ToString() == "[x y]");
    CHECK(rig.Ask({"SCAN", first.parts.at(0).text}).ToString() == "[0 [z]]");
  });
}

TEST_CASE("Redis members: 1 MiB fits into every collection, under names of any length") {
  WithEachRedis([](const RedisRig& rig) {
    const Bytes member(size_t{1} << 20, 'j');
    const Bytes name(4000, 'n');
    CHECK(rig.Ask({"HSET", "h", member, "value"}).number == 1);
    CHECK(rig.Ask({"SADD", "s", member, member}).number == 1);
    CHECK(rig.Ask({"ZADD", "z", "2", member, "2", "k"}).number == 2);
    CHECK(rig.Ask({"SISMEMBER", "s", member + "j"}).ToString() == "0");
    CHECK(rig.Ask({"SPOP", "s"}).Is(member));
    CHECK(rig.Ask({"RENAME", "h", name}).Is("OK"));
    CHECK(rig.Ask({"HGET", name, member}).Is("value"));
    CHECK(rig.Ask({"RENAME", "z", name}).Is("OK"));
    CHECK(rig.Ask({"ZRANK", name, "k"}).number == 1);
    CHECK((TextsOf(rig.Ask({"ZPOPMIN", name})) == std::vector<Bytes>{member, "2"}));
    CHECK(rig.Ask({"SADD", "s", Bytes(9 << 20, 'j')}).text.starts_with("ERR a member"));
  });
}

TEST_CASE("Redis members: one that fits keeps its row, and one that imitates a shortened row is another member") {
  WithEachRedis([](const RedisRig& rig) {
    const Bytes prefix = RedisRows(RedisPlace(0, "s"), 0);
    const Bytes fits(kKeyBytesMax - prefix.size(), 'm');
    const Bytes longer = fits + "m";
    const Bytes imitation = StoredRowKey(prefix + longer).substr(prefix.size());
    CHECK(rig.Ask({"SADD", "s", fits, longer}).number == 2);
    const auto is_plain = [&](const KeyValue& row) { return row.key.ends_with(fits) && row.value == "1"; };
    CHECK(std::ranges::count_if(rig.Rows(), is_plain) == 1);
    CHECK(rig.Ask({"SADD", "s", imitation}).number == 1);
    CHECK(rig.Ask({"SREM", "s", longer}).number == 1);
    CHECK((TextsOf(rig.Ask({"SORT", "s", "ALPHA"})) == std::vector<Bytes>{fits, imitation}));
  });
}

TEST_CASE("Redis members: a scan that goes on under a name of another length misses no long member") {
  WithEachRedis([](const RedisRig& rig) {
    RedisWords add = {"SADD", "s"};
    for (int i = 0; i < 30; ++i) add.push_back(Bytes(5000, 'm') + std::to_string(i));
    rig.Ask(add);
    RedisAnswer page = rig.Ask({"SSCAN", "s", "0"});
    CHECK(rig.Ask({"RENAME", "s", "renamed"}).Is("OK"));
    std::set<Bytes> seen;
    for (;; page = rig.Ask({"SSCAN", "renamed", page.parts.at(0).text})) {
      for (const Bytes& member : TextsOf(page.parts.at(1))) seen.insert(member);
      if (page.parts.at(0).Is("0")) break;
    }
    CHECK((seen == std::set<Bytes>(add.begin() + 2, add.end())));
  });
}

TEST_CASE("Redis members: RANDOMKEY reaches the last of many similar keys, also beside a large collection") {
  WithEachRedis([](const RedisRig& rig) {
    RedisWords set = {"MSET"};
    RedisWords add = {"SADD", "user:1200:friends"};
    for (int i = 1000; i < 2000; ++i) {
      set.insert(set.end(), {"user:" + std::to_string(i), "1"});
      add.push_back(std::to_string(i));
    }
    rig.Ask(set);
    rig.Ask(add);
    std::set<Bytes> hundreds;
    for (int i = 0; i < 150; ++i) hundreds.insert(rig.Ask({"RANDOMKEY"}).text.substr(0, 7));
    CHECK(hundreds.size() == 10);
  });
}

}  // namespace
}  // namespace orrery::testing
