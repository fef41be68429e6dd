#include "server/store/region_weight.h"

#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "storage/testing/model_engine.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

Bytes Row(const std::string& key) {
  return RowKey(KeyMode::kTransactional, Keyspace(), key);
}

struct Rows {
  testing::ModelEngine engine;
  WriteBatch batch;

  void Put(const std::string& key, uint64_t versions, size_t bytes) {
    for (uint64_t at = 1; at <= versions; ++at) {
      batch.Put(ColumnFamily::kData, txn::VersionKey(Row(key), Timestamp(at)), Bytes(bytes, 'v'));
      batch.Put(ColumnFamily::kWrite, txn::VersionKey(Row(key), Timestamp(at + 1)), "record");
    }
  }
  RegionWeight Weigh() {
    REQUIRE(engine.Apply(batch).ok());
    const Result<RegionWeight> weight =
        WeighRegion(RegionSnapshot(Region{.id = RegionId(3)}, LogIndex(1), engine.TakeSnapshot()));
    REQUIRE(weight.ok());
    return *weight;
  }
};

TEST_CASE("Region weight: the border parts the bytes in halves, and never the versions of a key") {
  Rows rows;
  for (int i = 100; i < 200; ++i) rows.Put("k" + std::to_string(i), 3, 100);
  const RegionWeight weight = rows.Weigh();
  CHECK(weight.bytes > 30'000);
  REQUIRE(weight.middle.has_value());
  CHECK(*weight.middle >= Row("k145"));
  CHECK(*weight.middle <= Row("k155"));
  CHECK(ParseRowKey(*weight.middle)->rest.empty());
}

TEST_CASE("Region weight: a first key that outweighs all others is left alone") {
  Rows rows;
  rows.Put("hot", 400, 1000);
  for (int i = 100; i < 200; ++i) rows.Put("k" + std::to_string(i), 1, 100);
  CHECK(rows.Weigh().middle == Row("k100"));
}

TEST_CASE("Region weight: so is the last one, and one key alone has no border") {
  Rows rows;
  rows.Put("z", 400, 1000);
  SUBCASE("alone") {
    CHECK(!rows.Weigh().middle);
  }
  SUBCASE("behind others") {
    for (int i = 100; i < 200; ++i) rows.Put("k" + std::to_string(i), 1, 100);
    CHECK(*rows.Weigh().middle >= Row("k190"));
  }
}

}  // namespace
}  // namespace orrery
