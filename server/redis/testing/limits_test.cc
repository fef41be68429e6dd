#include <doctest/doctest.h>

#include <set>

#include "api/protocol/resp/redis_door.h"
#include "runtime/base/metrics.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"
#include "server/redis/commands/dump/packs.h"
#include "server/redis/session/session.h"
#include "server/redis/testing/service_fixture.h"

// Large commands, long waits, scans of changing collections, and rows that other clients wrote.

namespace orrery::testing {
namespace {

using namespace std::string_literals;

/// `words`, then each number below `count` so many times.
RedisWords WithNumbers(RedisWords words, size_t count, size_t times = 1) {
  for (size_t i = 0; i < count; ++i) words.insert(words.end(), times, std::to_string(i));
  return words;
}

/// A client that never makes the server wait.
class TirelessClient final : public Stream {
 public:
  explicit TirelessClient(ByteView input) : input_(input) {}
  Result<size_t> Read(std::span<char> out, Deadline) override {
    const size_t size = input_.copy(out.data(), out.size());
    input_.remove_prefix(size);
    return size;
  }
  Status WriteAll(ByteView, Deadline) override { return Status::Ok(); }
  Status FinishWriting() override { return Status::Ok(); }
  void Close() override {}
  std::string PeerName() const override { return "tireless"; }

 private:
  ByteView input_;
};

/// How often another fiber runs while `input` is served. Requires: serving it waits for nothing.
size_t TurnsOfOthers(const RedisRig& rig, const Bytes& input) {
  size_t turns = 0;
  const Task other = rig.runtime.domain.Spawn("other", [&] {
    for (; turns < 1000; ++turns) rig.runtime.scheduler.Yield();
  });
  TirelessClient client(input);
  RedisCommandSession session(rig.service);
  const RedisConnectionOptions options;
  RedisLoad load;
  RedisConnection(rig.runtime, options, session, client, load).Serve();
  return turns;
}

TEST_CASE("Redis limits: a fast sender lets others run") {
  const auto story = [](const RedisRig& rig) {
    for (const Bytes line : {"GET k\r\n", "\r\n", "*0\r\n", "AUTH secret\r\nPING\r\n"}) {
      Bytes input;
      while (input.size() < 300'000) input += line;
      CHECK_MESSAGE(TurnsOfOthers(rig, input) >= 5, line);
    }
  };
  WithRedis(RedisBackend::kEmbedded, story, "secret");
}

TEST_CASE("Redis limits: a long command lets others run") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    CHECK(rig.Ask(WithNumbers({"SADD", "s"}, 5000)).number == 5000);
    CHECK(rig.Ask(WithNumbers({"RPUSH", "l"}, 5000)).number == 5000);
    CHECK(rig.Ask({"MSET", "a", Bytes(1400, 'a'), Bytes(4000, 'a'), "1", "bits", Bytes(1 << 20, '\0')}).Is("OK"));
    CHECK(TurnsOfOthers(rig, "SISMEMBER s 1\r\n") <= 1);
    for (const Bytes& line :
         {"SORT_RO s"s, "SUNION s s"s, "ZINTERCARD 2 s s"s, "LPOS l x"s, "LCS a a"s, "BITCOUNT bits"s, "BITPOS bits 1"s,
          "MULTI\r\nSMEMBERS s\r\nEXEC"s, "KEYS *" + Bytes(500, 'a') + "b"}) {
      CHECK_MESSAGE(TurnsOfOthers(rig, line + "\r\n") >= 5, line);
    }
  });
}

TEST_CASE("Redis limits: a member that is repeated in a later batch counts once") {
  WithEachRedis([](const RedisRig& rig) {
    constexpr size_t kCount = kRedisRowsPerRead + 100;
    const auto twice = [&](const RedisWords& words, size_t times) {
      return rig.Ask(WithNumbers(WithNumbers(words, kCount, times), kCount, times));
    };
    CHECK(twice({"SADD", "s"}, 1).number == kCount);
    CHECK(twice({"HSET", "h"}, 2).number == kCount);
    CHECK(twice({"ZADD", "z"}, 2).number == kCount);
    CHECK(twice({"MSET"}, 2).Is("OK"));
    const RedisAnswer values = twice({"MGET"}, 1);
    for (size_t i = 0; i < 2 * kCount; ++i) CHECK(values.parts.at(i).Is(std::to_string(i % kCount)));
    CHECK(twice({"HMGET", "h"}, 1).ToString() == values.ToString());
    CHECK(twice({"ZMSCORE", "z"}, 1).ToString() == values.ToString());
    CHECK(rig.Ask({"SORT", "s", "BY", "*", "GET", "*"}).ToString() == rig.Ask({"ZRANGE", "z", "0", "-1"}).ToString());
    for (const RedisWords& words : RedisCommands{{"SREM", "s"}, {"HDEL", "h"}, {"ZREM", "z"}, {"DEL"}}) {
      CHECK(twice(words, 1).number == kCount);
    }
    CHECK(rig.Ask({"DBSIZE"}).ToString() == "0");
  });
}

TEST_CASE("Redis limits: SORT refuses a result that would not fit in memory") {
  WithRedis(RedisBackend::kCluster, [](const RedisRig& rig) {
    rig.Ask(WithNumbers({"RPUSH", "l"}, 1000));
    RedisWords sort = {"SORT", "l"};
    for (int i = 0; i < 10'000; ++i) sort.insert(sort.end(), {"GET", "#"});
    CHECK(rig.Ask(sort).text.starts_with("ERR the command would need more than"));
  });
}

TEST_CASE("Redis limits: commands are small until AUTH has succeeded") {
  const auto story = [](const RedisRig& rig) {
    const Bytes large(16385, 'x');
    CHECK(rig.Ask({"ECHO", large}).text ==
          "ERR Protocol error: unauthenticated bulk length: an argument before AUTH may have at most 16384 bytes");
    CHECK(rig.Ask({"ECHO", large.substr(1)}).text.starts_with("NOAUTH"));
    CHECK(rig.Ask(WithNumbers({"MGET"}, 10)).text ==
          "ERR Protocol error: unauthenticated multibulk length: a command before AUTH may have at most 10 words");
    RedisVisit visit = rig.Connect();
    CHECK(visit.Send({{"AUTH", "secret"}, {"ECHO", large}}, rig.After()).ok());
    CHECK(visit.TakeAnswer(rig.After()).value().Is("OK"));
    CHECK(visit.TakeAnswer(rig.After()).value().Is(large));
  };
  WithRedis(RedisBackend::kCluster, story, "secret");
}

TEST_CASE("Redis limits: a client that is still sending a word that is too long gets the error") {
  WithRedis(RedisBackend::kEmbedded, [](const RedisRig& rig) {
    const auto make_session = [&] { return std::make_unique<RedisCommandSession>(rig.service); };
    const auto listener = RedisDoor::Open(rig.runtime, "0.0.0.0:7000", make_session,
                                          {.connection = {.limits = {.argument_bytes_max = 1000}}});
    RedisVisit visit = RedisVisit::Open(rig.runtime, "node2:7000", rig.After()).value();
    CHECK(visit.Ask({"SET", "k", Bytes(1000, 'x')}, rig.After()).value().Is("OK"));
    const Bytes payload = rig.Ask({"DUMP", "k"}).text;
    CHECK(visit.Ask({"RESTORE", "copy", "0", payload}, rig.After()).value().Is("OK"));
    CHECK(visit.Send({{"SET", "k", Bytes(4 << 20, 'x')}, {"DEL", "k"}}, rig.After()).ok());
    CHECK(visit.TakeAnswer(rig.After()).value().text.ends_with("an argument may have at most 1000 bytes"));
    CHECK_FALSE(visit.TakeAnswer(rig.After()).ok());
    CHECK(rig.Ask({"EXISTS", "k", "copy"}).number == 2);
  });
}

TEST_CASE("Redis INFO: errors are counted by kind and by command, until CONFIG RESETSTAT") {
  WithEachRedis([](const RedisRig& rig) {
    rig.Ask({"SET", "k", "v"});
    for (const RedisWords& words : RedisCommands{{"LPUSH", "k", "v"}, {"LPUSH", "k"}, {"NOSUCH"}, {"GET"}})
      rig.Ask(words);
    const Bytes info = rig.Ask({"INFO", "everything"}).text;
    for (const Bytes field :
         {"total_error_replies:4\r", "errorstat_ERR:count=3\r", "errorstat_WRONGTYPE:count=1\r",
          "cmdstat_lpush:calls=1,", "rejected_calls=1,failed_calls=1\r", "cmdstat_get:calls=0,", "used_cpu_user:"}) {
      CHECK_MESSAGE(info.find(field) != Bytes::npos, field);
    }
    CHECK(rig.Ask({"CONFIG", "RESETSTAT"}).Is("OK"));
    CHECK(rig.Ask({"INFO", "errorstats"}).text == "# Errorstats\r\n");
  });
}

TEST_CASE("Redis RESTORE: a listpack may have either width of a trailer") {
  for (const size_t size : {16377, 16378, 16379, 2097146}) {
    ListpackWriter writer;
    writer.Add(Bytes(size, 'x'));
    writer.AddInteger(7);
    const Bytes older = writer.Finish();
    constexpr size_t kBeforeValue = 6 + 5;
    Bytes newer = older;
    const bool is_padded = older[kBeforeValue + size] == '\0';
    CHECK(is_padded == (size == 16378 || size == 2097146));
    if (is_padded) {
      newer.erase(kBeforeValue + size, 1);
      newer[kBeforeValue + size] &= 127;
      --newer.front();
    }
    for (const Bytes& bytes : {older, newer}) {
      RdbPackReader reader(RdbPack::kListpack, bytes);
      CHECK(reader.Next().size() == size);
      CHECK(reader.NextInteger() == 7);
      CHECK((reader.ok() && reader.AtEnd()));
    }
  }
}

TEST_CASE("Redis limits: subscribers and blocked clients are not idle") {
  WithRedis(RedisBackend::kCluster, [](const RedisRig& rig) {
    const auto make_session = [&] { return std::make_unique<RedisCommandSession>(rig.service); };
    const auto listener =
        RedisDoor::Open(rig.runtime, "0.0.0.0:7000", make_session, {.connection = {.idle_max = seconds(5)}});
    const auto connect = [&] { return RedisVisit::Open(rig.runtime, "node2:7000", rig.After()).value(); };
    RedisVisit idle = connect();
    RedisVisit subscriber = connect();
    RedisVisit blocked = connect();
    CHECK(subscriber.Ask({"SUBSCRIBE", "news"}, rig.After()).ok());
    CHECK(blocked.Send({{"XREAD", "BLOCK", "9223372036854775807", "STREAMS", "x", "$"}}, rig.After()).ok());
    rig.runtime.scheduler.SleepFor(seconds(20));
    CHECK_FALSE(idle.Ask({"PING"}, rig.After()).ok());
    CHECK(rig.Ask({"PUBLISH", "news", "a"}).number == 1);
    CHECK(subscriber.TakeAnswer(rig.After()).value().ToString() == "[message news a]");
    rig.Ask({"XADD", "x", "1", "a", "b"});
    CHECK(blocked.TakeAnswer(rig.After()).value().ToString() == "[[x [[1-0 [a b]]]]]");
  });
}

TEST_CASE("Redis scans: a collection that is rebuilt between pages is listed whole") {
  WithEachRedis([](const RedisRig& rig) {
    const auto members = [&](const Bytes& scan, const RedisCommands& between) {
      std::set<Bytes> seen;
      Bytes cursor = "0";
      do {
        const RedisAnswer page = rig.Ask({scan, "k", cursor});
        cursor = page.parts.at(0).text;
        for (const RedisAnswer& word : page.parts.at(1).parts) seen.insert(word.text);
        for (const RedisWords& words : between) CHECK(rig.Ask(words).Outcome().ok());
      } while (cursor != "0");
      return seen.size();
    };
    for (const Bytes add : {"SADD", "HSET", "ZADD"}) {
      const Bytes scan = add.substr(0, 1) + "SCAN";
      rig.Ask({"FLUSHDB"});
      rig.Ask(WithNumbers({add, "k"}, 35, 2));
      CHECK(members(scan, {{"RENAME", "k", "t"}, {"COPY", "t", "k"}}) == 35);
      if (add == "SADD") CHECK(members(scan, {{"SUNIONSTORE", "k", "k"}}) == 35);
      if (add == "ZADD") CHECK(members(scan, {{"ZRANGESTORE", "k", "k", "0", "-1"}}) == 35);
    }
    const Bytes cursor = rig.Ask({"SCAN", "0", "COUNT", "1"}).parts.at(0).text;
    CHECK(rig.Ask({"ZSCAN", "k", cursor}).text.starts_with("ERR invalid cursor"));
    RedisVisit other = rig.Connect();
    CHECK(other.Ask({"SELECT", "1"}, rig.After()).ok());
    CHECK_FALSE(other.Ask({"SCAN", cursor}, rig.After()).ok());
  });
}

TEST_CASE("Redis sweeper: foreign rows are skipped, kept and counted") {
  WithEachRedis([](const RedisRig& rig) {
    const std::set<Bytes> foreign = {"redis/00/a", "redis/00/b\0"s, "redis/00/b\0r12345678m"s, "redis/00/c\0notes"s,
                                     "redis/config"};
    rig.runtime.scheduler.SleepFor(seconds(1));
    for (const Bytes& key : foreign) rig.PutRow(key, "foreign");
    rig.PutRow("redis/sweep", "not a time");
    rig.Ask({"SET", "z", "1", "EX", "5"});
    CHECK(rig.Ask({"KEYS", "*"}).ToString() == "[z]");
    CHECK(rig.Ask({"GET", "b"}).text.starts_with("ERR invalid record at 'redis/00/b\\x00'"));
    rig.runtime.scheduler.SleepFor(minutes(6));
    std::set<Bytes> left;
    for (const KeyValue& row : rig.Rows()) left.insert(row.key);
    left.erase("redis/sweep");
    CHECK(left == foreign);
    MetricsText metrics;
    rig.service.WriteMetrics(metrics);
    const std::string text = std::move(metrics).Take();
    CHECK(text.find("orrery_redis_sweep_foreign_rows_total 5\n") != std::string::npos);
    CHECK(text.find("orrery_redis_sweep_removed_rows_total 1\n") != std::string::npos);
  });
}

}  // namespace
}  // namespace orrery::testing
