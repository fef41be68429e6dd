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

/// Claims that `copies` tables each hold all rows, with one sample and a shortened key for each row.
class SampledSnapshot final : public EngineSnapshot {
 public:
  SampledSnapshot(Engine& engine, int copies, uint64_t deletions)
      : engine_(engine), copies_(copies), deletions_(deletions) {}

  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override { return engine_.Get(family, key); }
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override {
    return Get(family, key);
  }
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override { return engine_.NewIterator(range); }
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) override {
    return engine_.ScanNow(range, visit);
  }
  Result<SampledRange> Sample(const KeyRange& range) override {
    SampledRange sampled{.samples = {}, .rest = NewIterator({range.family, "", "a"})};
    Bytes after;
    ORRERY_RETURN_IF_ERROR(ScanNow(range, [&](ByteView key, ByteView value) {
      const Bytes last(key.substr(0, 9));
      const RowSample sample{std::exchange(after, last), last, 1, deletions_, key.size() + value.size()};
      sampled.samples.insert(sampled.samples.end(), static_cast<size_t>(copies_), sample);
      return true;
    }));
    return sampled;
  }

 private:
  Engine& engine_;
  int copies_;
  uint64_t deletions_;
};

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

TEST_CASE("Region weight: samples give a valid border, unless their rows may be overwritten, deleted or too few") {
  Rows rows;
  for (int i = 100; i < 200; ++i) rows.Put("k" + std::to_string(i), 1, 100);
  const uint64_t bytes = rows.Weigh().bytes;
  const auto weigh = [&](int copies, uint64_t deletions, uint64_t limit) {
    auto state = std::make_unique<SampledSnapshot>(rows.engine, copies, deletions);
    return WeighRegion(RegionSnapshot(Region{.id = RegionId(3)}, LogIndex(1), std::move(state)), limit).value();
  };
  const RegionWeight sampled = weigh(1, 0, bytes);
  CHECK(sampled.is_sampled);
  CHECK(sampled.bytes == bytes);
  CHECK((sampled.middle == Row("k149") || sampled.middle == Row("k150")));
  CHECK(!weigh(1, 0, bytes + 1).is_sampled);
  CHECK(!weigh(1, 1, 0).is_sampled);
  CHECK(weigh(3, 0, 2 * bytes).bytes == bytes);
}

}  // namespace
}  // namespace orrery
