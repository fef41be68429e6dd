#include "workloads/redis/invariants/row_check.h"

#include <doctest/doctest.h>

#include "server/redis/data/layout.h"
#include "workloads/redis/reference.h"

namespace orrery {
namespace {

std::map<Bytes, Bytes> RowsOfEveryType() {
  RedisReference reference(0);
  reference.Run({.commands = {{"HSET", "h", "a", "1", "b", "2"},
                              {"SADD", "m", "a", "b"},
                              {"RPUSH", "l", "a", "b"},
                              {"ZADD", "z", "1", "a", "2", "b"},
                              {"XADD", "x", "1-1", "a", "1"},
                              {"XADD", "x", "2-1", "a", "1"},
                              {"XGROUP", "CREATE", "x", "g", "0"},
                              {"XREADGROUP", "GROUP", "g", "a", "COUNT", "1", "STREAMS", "x", ">"},
                              {"XREADGROUP", "GROUP", "g", "b", "STREAMS", "x", ">"}}},
                1000);
  return reference.rows();
}

TEST_CASE("CheckRedisRows: the loss of any row of a collection is found") {
  const std::map<Bytes, Bytes> rows = RowsOfEveryType();
  CHECK(CheckRedisRows(rows) == "");
  size_t removed = 0;
  for (const auto& row : rows) {
    if (ParseRedisPlace(row.first)->rest.empty()) continue;
    INFO(Printable(row.first));
    std::map<Bytes, Bytes> fewer = rows;
    removed += fewer.erase(row.first);
    CHECK(CheckRedisRows(fewer) != "");
  }
  CHECK(removed == 19);
}

TEST_CASE("CheckRedisRows: a wrong position, gap or bound in a record is found") {
  const auto after_change = [](const Bytes& key, void (*change)(RedisRecord&)) {
    std::map<Bytes, Bytes> rows = RowsOfEveryType();
    Bytes& stored = rows.at(RedisPlace(0, key));
    RedisRecord record = DecodeRedisRecord(stored).value();
    change(record);
    stored = EncodeRedisRecord(record);
    return CheckRedisRows(rows);
  };
  CHECK(after_change("l", [](RedisRecord& list) { ++list.first; }) ==
        "key 'l': its positions do not count up from the first one");
  CHECK(after_change("z", [](RedisRecord& set) { set.gaps.Clear(RedisGaps::Begin(), OrderedScore(1.5), 1); }) ==
        "key 'z': 'a' lies in a gap");
  CHECK(after_change("x", [](RedisRecord& stream) {
          stream.begin = {2, 0};
        }) == "key 'x': entry 1-1 is outside its bounds");
}

}  // namespace
}  // namespace orrery
