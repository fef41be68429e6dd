#include <doctest/doctest.h>

#include "api/limits.h"
#include "server/redis/testing/redis_fixture.h"

namespace orrery {

TEST_CASE("Redis: a string grows beyond the 8 MiB that any cluster takes at once, up to 512 MiB") {
  testing::TellRedis([](Runtime& runtime) {
    testing::RedisTestClient redis(runtime);
    const auto set = [&](size_t bytes) {
      const std::string value(bytes, 'v');
      return redis("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + std::to_string(bytes) + "\r\n" + value);
    };
    CHECK(set(kValueBytesMax) == "+OK");
    CHECK(redis("STRLEN k") == ":" + std::to_string(kValueBytesMax));
    CHECK(redis("GETRANGE k 8388600 -1") == "$8 vvvvvvvv");
    CHECK(redis("APPEND k w") == ":" + std::to_string(kValueBytesMax + 1));
    CHECK(redis("GETRANGE k 8388606 -1") == "$3 vvw");
    CHECK(redis("SETRANGE k 536870911 x") == ":536870912");
    CHECK(redis("APPEND k y") == "-ERR string exceeds maximum allowed size (proto-max-bulk-len): the limit is 512 MiB");
    CHECK(redis("CONFIG GET proto-max-bulk-len") == "*2 $18 proto-max-bulk-len $8 16777216");
    CHECK(redis("STRLEN k") == ":536870912");
  });
}

}  // namespace orrery
