#include <doctest/doctest.h>

#include <string>

#include "server/redis/testing/redis_fixture.h"

// Hashes, sets, sorted sets and lists, as several clients see them, or at length.

namespace orrery {
namespace {

using Client = testing::RedisTestClient;
using testing::TellRedis;

TEST_CASE("Redis: who waits for a list is told as soon as something is there, the longest waiter first") {
  TellRedis([](Runtime& runtime) {
    Client first(runtime);
    Client second(runtime);
    Client writer(runtime);
    first.Send("PING\r\nBLPOP nothing l 0");
    first.Sleep(seconds(1));
    CHECK(first.Read() == "+PONG");  // What was answered before does not wait.
    second.Send("BRPOP l 5");
    second.Sleep(seconds(1));
    CHECK(writer("RPUSH l a") == ":1");
    CHECK(first.Read() == "*2 $1 l $1 a");
    CHECK(second.Read().empty());
    CHECK(writer("RPUSH l b c") == ":2");
    CHECK(second.Read() == "*2 $1 l $1 c");
    second.Send("BLPOP nothing 1");
    CHECK(second.Read(seconds(2)) == "*-1");
    CHECK(second("BLPOP l x") == "-ERR timeout is not a float or out of range");
    CHECK(second("BLPOP l -1") == "-ERR timeout is negative");
    CHECK(second("BLMOVE l other LEFT LEFT 1") == "$1 b");
  });
}

TEST_CASE("Redis: collections larger than a page are walked to their end") {
  TellRedis([](Runtime& runtime) {
    constexpr int kMembers = 300;
    Client redis(runtime);
    std::string add = "SADD s";
    for (int i = 0; i < kMembers; ++i) add += " m" + std::to_string(i);
    CHECK(redis(add) == ":" + std::to_string(kMembers));
    CHECK(redis("SET a 1") == "+OK");
    CHECK(redis("SET t 1") == "+OK");
    CHECK(redis("KEYS *") == "*3 $1 a $1 s $1 t");
    std::string cursor = "0";
    int members = 0;
    do {
      const std::string page = redis("SSCAN s " + cursor + " COUNT 70");
      const size_t begin = page.find(' ', 3) + 1;
      cursor = page.substr(begin, page.find(' ', begin) - begin);
      for (size_t at = page.find(" m"); at != std::string::npos; at = page.find(" m", at + 1)) ++members;
    } while (cursor != "0");
    CHECK(members == kMembers);
    CHECK(redis("DEL s") == ":1");
    CHECK(redis("DBSIZE") == ":2");
  });
}

}  // namespace
}  // namespace orrery
