#include "server/redis/data/layout.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <limits>
#include <vector>

namespace orrery {
namespace {

using namespace std::string_literals;

TEST_CASE("Redis' layout: a key's rows lie behind its record, and before the next key") {
  const std::vector<Bytes> keys = {"", "\0"s, "\0\0"s, "\0a"s, "a", "a\0"s, "a\0r"s, "aa", "a\xff", "b"};
  Bytes last;
  for (const Bytes& key : keys) {
    const Bytes record = RedisPlace(3, key);
    const std::vector<Bytes> places = {record, RedisRows(record, 0) + "\xff\xff",
                                       RedisRows(record, ~uint64_t{0}, kRedisScore), BehindRedisKey(record)};
    CHECK(std::is_sorted(places.begin(), places.end()));
    CHECK(last <= record);
    last = places.back();
    for (size_t i = 0; i + 1 < places.size(); ++i) {
      const std::optional<RedisPlaceParts> parts = ParseRedisPlace(places[i]);
      REQUIRE(parts);
      CHECK(parts->database == 3);
      CHECK(parts->key == key);
      CHECK(parts->rest.empty() == (i == 0));
    }
  }
}

TEST_CASE("Redis' layout: it is what docs/internals/redis-layout.md tells others") {
  CHECK(RedisPlace(10, "k") == "redis/0a/k\0"s);
  CHECK(RedisRows(RedisPlace(0, "k"), 258) + "m" == "redis/00/k\0r\0\0\0\0\0\0\1\2m"s);
  const RedisRecord text{.changed = 1, .expires_ms = 2, .value = "v"};
  CHECK(EncodeRedisRecord(text) == "s\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2v"s);
  const RedisRecord list{.type = RedisType::kList, .changed = 1, .incarnation = 2, .count = 3, .first = 4};
  CHECK(EncodeRedisRecord(list) ==
        "l\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4"s);
  RedisRecord scores{.type = RedisType::kSortedSet, .changed = 1, .incarnation = 2, .count = 3};
  const Bytes without_gaps = "z\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3"s;
  CHECK(EncodeRedisRecord(scores) == without_gaps);
  scores.gaps.Clear(OrderedScore(1) + "a", OrderedScore(2) + "b", 5000);
  CHECK(EncodeRedisRecord(scores) == without_gaps + "\x9\xbf\xf0\0\0\0\0\0\0a\x9\xc0\0\0\0\0\0\0\0b\x88\x27"s);
}

TEST_CASE("Redis' layout: records come back as they were, others are refused") {
  const RedisRecord set{.type = RedisType::kSet, .changed = 9, .expires_ms = 5, .incarnation = 7, .count = 2};
  CHECK(*DecodeRedisRecord(EncodeRedisRecord(set)) == set);
  const RedisRecord stream{
      .type = RedisType::kStream, .changed = 1, .incarnation = 2, .count = 0, .begin = {3, 4}, .last = {5, 6}};
  CHECK(DecodeRedisRecord(EncodeRedisRecord(stream)).value() == stream);
  RedisRecord scores{.type = RedisType::kSortedSet, .changed = 1, .incarnation = 2, .count = 3};
  CHECK(DecodeRedisRecord(EncodeRedisRecord(scores)).value() == scores);
  scores.gaps.Clear(RedisGaps::Begin(), OrderedScore(3), 5000);
  scores.gaps.Fill(OrderedScore(2) + "m");
  CHECK(scores.gaps.all().size() == 2);
  CHECK(DecodeRedisRecord(EncodeRedisRecord(scores)).value() == scores);
  CHECK(DecodeRedisRecord(EncodeRedisRecord(scores) + "x").code() == StatusCode::kCorruption);
  CHECK(DecodeRedisRecord("").code() == StatusCode::kCorruption);
  CHECK(DecodeRedisRecord("x" + Bytes(40, '\0')).code() == StatusCode::kCorruption);
  CHECK(DecodeRedisRecord(EncodeRedisRecord(set) + "x").code() == StatusCode::kCorruption);
  CHECK_FALSE(ParseRedisPlace("redis/00/k"));
  CHECK_FALSE(ParseRedisPlace("redis/ff/k\0"s));
  CHECK_FALSE(ParseRedisPlace("other"));
}

TEST_CASE("Redis' layout: scores sort as numbers do") {
  const double infinite = std::numeric_limits<double>::infinity();
  const std::vector<double> scores = {-infinite, -1e300, -2, -1.5, -1e-300, 0, 1e-300, 1, 1.5, 1e300, infinite};
  for (size_t i = 0; i < scores.size(); ++i) {
    CHECK(ScoreOf(OrderedScore(scores[i])) == scores[i]);
    if (i > 0) CHECK(OrderedScore(scores[i - 1]) < OrderedScore(scores[i]));
  }
  CHECK(OrderedScore(-0.0) == OrderedScore(0.0));
}

}  // namespace
}  // namespace orrery
