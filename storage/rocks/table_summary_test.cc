#include "storage/rocks/table_summary.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/cache/version_keys.h"
#include "storage/range_export.h"
#include "storage/testing/sim_harness.h"

namespace orrery::testing {
namespace {

const KeyRange kAllVersions{.family = ColumnFamily::kWrite, .begin = {}, .end = {}};

Bytes VersionOf(uint64_t key, uint64_t at) {
  Bytes row = "key" + std::to_string(100'000 + key);
  Encoder(row).BigEndian64(~at);
  return row;
}

/// Writes one table with a version at `at` of each of `keys` keys.
void FlushVersions(Engine& engine, uint64_t keys, uint64_t at) {
  WriteBatch batch;
  for (uint64_t key = 0; key < keys; ++key) batch.Put(ColumnFamily::kWrite, VersionOf(key, at), "record");
  REQUIRE(engine.Apply(batch).ok());
  REQUIRE(engine.Flush().ok());
}

/// Returns how many rows the walk has at each timestamp.
std::map<uint64_t, uint64_t> CountVersions(EngineIterator& row) {
  std::map<uint64_t, uint64_t> counts;
  for (row.SeekToFirst(); row.Valid(); row.Next()) ++counts[TimestampOfVersion(row.key())];
  CHECK(row.status().ok());
  return counts;
}

std::map<uint64_t, uint64_t> CountRecent(Engine& engine, uint64_t after) {
  return CountVersions(*engine.TakeSnapshot()->NewRecentScan(kAllVersions, after));
}

/// Returns the properties of a table with `rows` rows, whose keys `key_of` returns in order.
rocksdb::UserCollectedProperties Collect(size_t rows, FunctionRef<Bytes(size_t)> key_of) {
  const std::unique_ptr<rocksdb::TablePropertiesCollector> collector(
      NewTableSummaries(ColumnFamily::kData)->CreateTablePropertiesCollector({}));
  for (size_t row = 0; row < rows; ++row) CHECK(collector->AddUserKey(key_of(row), "v", rocksdb::kEntryPut, 0, 0).ok());
  rocksdb::UserCollectedProperties properties;
  CHECK(collector->Finish(&properties).ok());
  return properties;
}

using Counts = std::map<uint64_t, uint64_t>;

TEST_CASE("Table summary: a scan of recent versions skips flushed, compacted and imported tables of older ones") {
  SimHarness harness{Random(1), EngineOptions()};
  SUBCASE("plain") {}
  SUBCASE("encrypted") {
    harness.Encrypt();
  }
  harness.Run([](Runtime&, Engine& engine) {
    FlushVersions(engine, 500, 10);
    CHECK(CountRecent(engine, 9) == Counts{{10, 500}});
    CHECK(CountRecent(engine, 10).empty());
    FlushVersions(engine, 400, 11);
    CHECK(CountRecent(engine, 10) == Counts{{11, 400}});
    REQUIRE(engine.Compact([](uint64_t) { return true; }).ok());
    CHECK(CountRecent(engine, 10)[11] == 400);
    CHECK(CountRecent(engine, 11).empty());

    RangeExport rows(engine.TakeSnapshot(), {kAllVersions});
    auto import = engine.BeginImport("i", std::span(&kAllVersions, 1));
    while (const std::optional<Bytes> chunk = rows.NextChunk().value()) REQUIRE(import.value()->AddChunk(*chunk).ok());
    REQUIRE(import.value()->Finish(WriteBatch()).ok());
    CHECK(CountRecent(engine, 10)[11] == 400);
    CHECK(CountRecent(engine, 11).empty());
  });
}

TEST_CASE("Table summary: a recent version stays deleted, except for an earlier snapshot") {
  SimHarness harness{Random(2), EngineOptions()};
  harness.Run([](Runtime&, Engine& engine) {
    FlushVersions(engine, 3, 20);
    const std::unique_ptr<EngineSnapshot> before = engine.TakeSnapshot();
    WriteBatch batch;
    batch.Delete(ColumnFamily::kWrite, VersionOf(1, 20));
    batch.Put(ColumnFamily::kWrite, VersionOf(7, 5), "a restored row");
    REQUIRE(engine.Apply(batch).ok());
    CHECK(CountRecent(engine, 10)[20] == 2);
    REQUIRE(engine.Flush().ok());
    CHECK(CountRecent(engine, 10)[20] == 2);
    CHECK(CountRecent(engine, 4) == Counts{{5, 1}, {20, 2}});
    CHECK(CountVersions(*before->NewRecentScan(kAllVersions, 10)) == Counts{{20, 3}});
  });
}

TEST_CASE("Table summary: samples describe the tables of a range, and the rest is what lies in memory") {
  SimHarness harness{Random(3), EngineOptions()};
  harness.Run([](Runtime&, Engine& engine) {
    FlushVersions(engine, 4000, 10);
    WriteBatch batch;
    batch.Put(ColumnFamily::kWrite, VersionOf(1500, 11), "record");
    REQUIRE(engine.Apply(batch).ok());
    const std::unique_ptr<EngineSnapshot> snapshot = engine.TakeSnapshot();
    const SampledRange range = snapshot->Sample({ColumnFamily::kWrite, "key101000", "key103000"}).value();
    uint64_t puts = 0;
    for (const RowSample& sample : range.samples) puts += sample.puts;
    CHECK(puts > 1800);
    CHECK(puts < 2200);
    CHECK(CountVersions(*range.rest) == Counts{{11, 1}});
  });
}

TEST_CASE("Table summary: samples stay small and distinct, whichever part of long keys differs") {
  const Bytes filler(4000, 'k');
  const auto number = [](size_t row) { return std::to_string(100'000 + row); };
  const auto check = [](const rocksdb::UserCollectedProperties& properties, size_t bytes_max, size_t samples_min) {
    CHECK(properties.at("orrery.samples").size() <= bytes_max);
    std::vector<RowSample> samples;
    AddSamples(properties, {}, samples);
    CHECK(samples.size() >= samples_min);
    CHECK(std::ranges::adjacent_find(samples, std::greater_equal(), &RowSample::last) == samples.end());
  };
  check(Collect(3000, [&](size_t row) { return number(row) + filler; }), 2048, 32);
  check(Collect(3000, [&](size_t row) { return filler + number(row); }), filler.size() + 2048, 32);
  check(Collect(3000, [&](size_t row) { return number(row / 300) + filler + number(row); }), filler.size() + 2100, 2);
}

TEST_CASE("Table summary: a table of an earlier release, or with damaged properties, is never skipped") {
  const rocksdb::UserCollectedProperties earlier = {{"orrery.blob_bytes", "\x01g\x05\x01p\x09"}};
  CHECK(NewestIn(earlier) == UINT64_MAX);
  CHECK(!HasSamples(earlier));
  CHECK(BlobBytesIn(earlier, "h", "") == 4);
  const rocksdb::UserCollectedProperties damaged = {{"orrery.newest", "abc"}, {"orrery.samples", "\x70\x7f"}};
  CHECK(NewestIn(damaged) == UINT64_MAX);
  std::vector<RowSample> samples;
  AddSamples(damaged, {}, samples);
  CHECK(samples.empty());
}

}  // namespace
}  // namespace orrery::testing
