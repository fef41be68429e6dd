#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "server/redis/testing/redis_fixture.h"

// Commands as clients send them, with what they are answered. Where one client and no time will do: scripts/*.txt.

namespace orrery {
namespace {

using Client = testing::RedisTestClient;
using testing::TellRedis;

TEST_CASE("Redis: commands are answered as scripts/ has it") {
  testing::PlayRedisScripts([](const testing::RedisStory& story) {
    TellRedis([&story](Runtime& runtime) {
      Client redis(runtime);
      story(redis);
    });
  });
}

TEST_CASE("Redis: keys expire by the cluster's clock, and not before") {
  TellRedis([](Runtime& runtime) {
    Client redis(runtime);
    CHECK(redis("SET k v PX 5000") == "+OK");
    CHECK(redis("TTL k") == ":5");
    CHECK(redis("GETEX k EX 100") == "$1 v");
    CHECK(redis("TTL k").starts_with(":"));
    CHECK(redis("SET k w KEEPTTL") == "+OK");
    CHECK(redis("TTL k") != ":-1");
    CHECK(redis("PERSIST k") == ":1");
    CHECK(redis("TTL k") == ":-1");
    CHECK(redis("EXPIRE k 100 XX") == ":0");
    CHECK(redis("EXPIRE k 100 NX") == ":1");
    CHECK(redis("EXPIRE k 50 GT") == ":0");
    CHECK(redis("PEXPIRE k 4000 LT") == ":1");
    CHECK(redis("EXPIRE k 10 NX GT") == "-ERR NX and XX, GT or LT options at the same time are not compatible");
    CHECK(redis("GET k") == "$1 w");
    redis.Sleep(seconds(5));
    CHECK(redis("GET k") == "$-1");
    CHECK(redis("TTL k") == ":-2");
    CHECK(redis("EXPIRE k 100") == ":0");
    CHECK(redis("INCR k") == ":1");
    CHECK(redis("TTL k") == ":-1");
    CHECK(redis("EXPIREAT k 1") == ":1");
    CHECK(redis("EXISTS k") == ":0");
  });
}

TEST_CASE("Redis: SCAN comes to every key, once") {
  TellRedis([](Runtime& runtime) {
    Client redis(runtime);
    for (int i = 0; i < 25; ++i) CHECK(redis("SET k" + std::to_string(i) + " v") == "+OK");
    std::string cursor = "0";
    int keys = 0;
    do {
      const std::string page = redis("SCAN " + cursor + " COUNT 7");
      const size_t begin = page.find(' ', 3) + 1;
      cursor = page.substr(begin, page.find(' ', begin) - begin);
      for (size_t at = page.find(" k"); at != std::string::npos; at = page.find(" k", at + 1)) ++keys;
    } while (cursor != "0");
    CHECK(keys == 25);
  });
}

TEST_CASE("Redis: without the password nobody is served") {
  TellRedis(
      [](Runtime& runtime) {
        Client redis(runtime);
        CHECK(redis("GET k") == "-NOAUTH Authentication required.");
        CHECK(redis("HELLO 3").starts_with("-NOAUTH"));
        CHECK(redis("AUTH secre") == "-WRONGPASS invalid username-password pair or user is disabled.");
        CHECK(redis("AUTH secretsecret") == "-WRONGPASS invalid username-password pair or user is disabled.");
        CHECK(redis("AUTH other secret") == "-WRONGPASS invalid username-password pair or user is disabled.");
        CHECK(redis("AUTH secret") == "+OK");
        CHECK(redis("GET k") == "$-1");
        CHECK(redis("RESET") == "+RESET");
        CHECK(redis("GET k") == "-NOAUTH Authentication required.");
        CHECK(redis("HELLO 2 AUTH default secret").starts_with("*14"));
      },
      "secret");
}

TEST_CASE("Redis: EXEC does nothing if a watched key has changed, be it to the same value") {
  TellRedis([](Runtime& runtime) {
    Client redis(runtime);
    Client other(runtime);
    CHECK(redis("SET k v") == "+OK");
    for (const bool changes : {false, true}) {
      CHECK(redis("WATCH k nothing") == "+OK");
      if (changes) CHECK(other("SET k v") == "+OK");
      CHECK(redis("MULTI") == "+OK");
      CHECK(redis("SET a 1") == "+QUEUED");
      CHECK(redis("EXEC") == (changes ? "*-1" : "*1 +OK"));
    }
    CHECK(redis("WATCH nothing") == "+OK");
    CHECK(other("SET nothing 1") == "+OK");
    CHECK(redis("UNWATCH") == "+OK");
    CHECK(redis("MULTI") == "+OK");
    CHECK(redis("EXEC") == "*0");
  });
}

TEST_CASE("Redis: what is published reaches all who listen, whatever else they do") {
  TellRedis([](Runtime& runtime) {
    Client speaker(runtime);
    Client listener(runtime);
    Client other(runtime);
    CHECK(listener("SUBSCRIBE news") == "*3 $9 subscribe $4 news :1");
    CHECK(other("PSUBSCRIBE n* x*") == "*3 $10 psubscribe $2 n* :1 *3 $10 psubscribe $2 x* :2");
    CHECK(speaker("PUBLISH news one") == ":2");
    CHECK(speaker("PUBLISH nothing two") == ":1");
    CHECK(listener.Read() == "*3 $7 message $4 news $3 one");
    CHECK(other.Read() == "*4 $8 pmessage $2 n* $4 news $3 one *4 $8 pmessage $2 n* $7 nothing $3 two");
    // One whose command waits is told, too.
    CHECK(other("RESET") == "+RESET");
    CHECK(other("HELLO 3").starts_with("%7"));
    CHECK(other("SUBSCRIBE news") == ">3 $9 subscribe $4 news :1");
    CHECK(other("BLPOP queue 0").empty());
    CHECK(speaker("PUBLISH news three") == ":2");
    CHECK(other.Read() == ">3 $7 message $4 news $5 three");
    CHECK(speaker("RPUSH queue job") == ":1");
    CHECK(other.Read() == "*2 $5 queue $3 job");
    // A transaction that does not happen says nothing.
    CHECK(speaker("WATCH queue") == "+OK");
    CHECK(other("SET queue 1") == "+OK");
    CHECK(speaker("MULTI") == "+OK");
    CHECK(speaker("PUBLISH news four") == "+QUEUED");
    CHECK(speaker("EXEC") == "*-1");
    CHECK(other.Read().empty());
  });
}

TEST_CASE("Redis: a client that waits for a list goes on waiting while something else has its name") {
  TellRedis([](Runtime& runtime) {
    Client redis(runtime);
    Client other(runtime);
    CHECK(redis("BLPOP l 0").empty());
    CHECK(other("INFO clients").find("blocked_clients:1") != std::string::npos);
    CHECK(other("CLIENT LIST").find("id=1 ") != std::string::npos);
    CHECK(other("SET l v") == "+OK");
    CHECK(redis.Read(seconds(2)).empty());
    CHECK(other("DEL l") == ":1");
    CHECK(other("RPUSH l a") == ":1");
    CHECK(redis.Read(seconds(2)) == "*2 $1 l $1 a");
    CHECK(other("SET l v") == "+OK");
    CHECK(redis("BLPOP l 0").starts_with("-WRONGTYPE"));
  });
}

TEST_CASE("Redis: what has expired is swept, and so are members that have lost their key") {
  const std::vector<Bytes> stored = TellRedis([](Runtime& runtime) {
    Client redis(runtime);
    for (int i = 0; i < 700; ++i) redis.Send("SET expiring" + std::to_string(i) + " v PX 1000");
    for (const char* line : {"SADD old a b c", "DEL old", "SADD old d", "HSET gone f v", "SET gone v", "ZADD z 1 m",
                             "PEXPIRE z 1000", "SELECT 3", "SADD s a", "DEL s", "SET k v"}) {
      redis.Send(line);
    }
    redis.Sleep(minutes(12));
  });
  // "old" with its one member, and two strings.
  CHECK(stored.size() == 4);
}

TEST_CASE("Redis: many who count at once lose nothing") {
  TellRedis([](Runtime& runtime) {
    constexpr int kClients = 8;
    constexpr int kSteps = 20;
    std::vector<std::unique_ptr<Client>> clients;
    for (int i = 0; i < kClients; ++i) clients.push_back(std::make_unique<Client>(runtime));
    for (const auto& client : clients) {
      for (int i = 0; i < kSteps; ++i) client->Send("INCR n");
    }
    for (const auto& client : clients) client->Read(seconds(5));
    CHECK((*clients[0])("GET n") == "$3 " + std::to_string(kClients * kSteps));
  });
}

TEST_CASE("Redis: FLUSHALL takes effect while somebody writes one of the keys all the time") {
  TellRedis([](Runtime& runtime) {
    Client redis(runtime);
    for (int i = 0; i < 50; ++i) redis.Send("SET k" + std::to_string(i) + " v");
    redis.Read();
    bool flushed = false;
    TaskGroup busy(runtime.domain, "busy", 1);
    busy.Spawn({"counter", 0}, [&] {
      Client other(runtime);
      while (!flushed) {
        other.Send("INCR hot");
        other.Read(milliseconds(1));
      }
    });
    redis.Sleep(milliseconds(100));
    redis.Send("FLUSHALL");
    std::string answer;
    for (int i = 0; i < 30 && answer.empty(); ++i) answer = redis.Read();
    flushed = true;
    CHECK(answer == "+OK");
    busy.JoinAll();
    CHECK(redis("EXISTS k0 k49") == ":0");
  });
}

}  // namespace
}  // namespace orrery
