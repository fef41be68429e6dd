#include <doctest/doctest.h>
#include <rocksdb/metadata.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "storage/rocks/rocks_engine_impl.h"
#include "storage/rocks/table_moves.h"
#include "storage/testing/sim_harness.h"

// The cost of indexes, compactions and the scrub must not follow the size of the store.
namespace orrery::testing {
namespace {

/// Rows have the even numbers below this one.
constexpr uint64_t kLargeStoreKeys = 6000;
constexpr uint64_t kSmallCacheBytes = uint64_t{256} << 10;
constexpr uint64_t kAmpleCacheBytes = uint64_t{64} << 20;

/// About 30 tables, whose indexes take a third of their size.
EngineOptions LargeStoreOptions(uint64_t cache_bytes) {
  EngineOptions options;
  options.write_buffer_bytes = uint64_t{256} << 10;
  options.file_bytes = uint64_t{32} << 10;
  options.block_bytes = 512;
  options.block_cache_bytes = cache_bytes;
  options.reclaim_after = seconds(10);
  return options;
}

Bytes LongKey(uint64_t number) {
  Bytes key(300, 'k');
  Encoder(key).BigEndian64(number);
  return key;
}

RocksCore& CoreOfEngine(Engine& engine) {
  return dynamic_cast<RocksSnapshot&>(*engine.TakeSnapshot()).core();
}

void FillLargeStore(Runtime& runtime, Engine& engine) {
  WriteBatch batch;
  for (uint64_t number = 0; number < kLargeStoreKeys; number += 2) {
    batch.Put(ColumnFamily::kData, LongKey(number), std::to_string(number).append(200, 'v'));
    if (batch.count() < 100) continue;
    while (!engine.Apply(batch).ok()) runtime.scheduler.SleepFor(seconds(1));
    batch.Clear();
  }
  REQUIRE(engine.Compact([](uint64_t) { return true; }).ok());
}

struct DataTable {
  int level = 0;
  uint64_t index_bytes = 0;
  uint64_t data_bytes = 0;
  bool is_partitioned = false;
};

/// The tables of the data family, by their paths on the disk.
std::map<std::string, DataTable> DataTables(Engine& engine) {
  RocksCore& core = CoreOfEngine(engine);
  rocksdb::ColumnFamilyMetaData files;
  rocksdb::TablePropertiesCollection properties;
  core.Inline([&] {
    core.db->GetColumnFamilyMetaData(core.Handle(ColumnFamily::kData), &files);
    core.db->GetPropertiesOfAllTables(core.Handle(ColumnFamily::kData), &properties).PermitUncheckedError();
  });
  std::map<std::string, DataTable> tables;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const rocksdb::TableProperties& table = *properties.at(file.db_path + file.name);
      tables[kEngineFolder + file.name] = {level.level, IndexBytesOf(table), table.data_size,
                                           table.index_partitions > 0};
    }
  }
  return tables;
}

size_t TablesGoneSince(const std::map<std::string, DataTable>& before, Engine& engine) {
  const std::map<std::string, DataTable> now = DataTables(engine);
  return static_cast<size_t>(
      std::ranges::count_if(before, [&](const auto& each) { return !now.contains(each.first); }));
}

bool AreAllTables(Engine& engine, bool partitioned) {
  return std::ranges::all_of(DataTables(engine),
                             [&](const auto& each) { return each.second.is_partitioned == partitioned; });
}

/// Reads present and absent keys, and walks in both directions. Returns the number of reads that reported damage.
int ReadLargeStore(Engine& engine) {
  int damaged = 0;
  const auto is_sound = [&damaged](const Status& status) {
    REQUIRE((status.ok() || status.code() == StatusCode::kCorruption));
    damaged += status.ok() ? 0 : 1;
    return status.ok();
  };
  for (uint64_t number = 0; number + 40 < kLargeStoreKeys; number += 13) {
    const Result<std::optional<Bytes>> value = engine.Get(ColumnFamily::kData, LongKey(number));
    if (is_sound(value.status())) REQUIRE_MESSAGE(value->has_value() == (number % 2 == 0), number);
    const auto rows = engine.NewIterator({ColumnFamily::kData, LongKey(number), LongKey(number + 40)});
    int count = 0;
    for (rows->SeekToFirst(); rows->Valid(); rows->Next()) ++count;
    if (is_sound(rows->status())) REQUIRE_MESSAGE(count == 20, number);
    count = 0;
    for (rows->SeekToLast(); rows->Valid(); rows->Prev()) ++count;
    if (is_sound(rows->status())) REQUIRE_MESSAGE(count == 20, number);
  }
  return damaged;
}

TEST_CASE("Large store: indexes stay within the cache, and a partition that is refused to the loop hides no row") {
  for (const uint64_t cache_bytes : {uint64_t{0}, kSmallCacheBytes}) {
    SimHarness harness{Random(1), LargeStoreOptions(cache_bytes)};
    harness.SetPageCacheHits(0.7);
    harness.Run(FillLargeStore);
    harness.Run([](Runtime&, Engine& engine) {
      RocksCore& core = CoreOfEngine(engine);
      uint64_t index_bytes = 0;
      for (const auto& [path, table] : DataTables(engine)) index_bytes += table.index_bytes;
      REQUIRE(index_bytes > 2 * kSmallCacheBytes);
      CHECK(AreAllTables(engine, true));
      CHECK(core.block_cache->GetUsage() <= kSmallCacheBytes);
      CHECK(ReadLargeStore(engine) == 0);
      CHECK(core.block_cache->GetUsage() <= kSmallCacheBytes);
      CHECK(core.page_cache_reads > 100);
      CHECK(core.read_jobs.begun > 100);
    });
    CHECK(harness.exit_reason().ok());
  }
}

TEST_CASE("Large store: the size of a range does not depend on what is in memory, and the loop does not wait for it") {
  SimHarness harness{Random(2), LargeStoreOptions(0)};
  harness.Run([&](Runtime& runtime, Engine& engine) {
    FillLargeStore(runtime, engine);
    const KeyRange range{ColumnFamily::kData, LongKey(3000), LongKey(3020)};
    const uint64_t jobs = CoreOfEngine(engine).read_jobs.begun;
    const uint64_t cold_bytes = engine.ApproximateBytes(range);
    CHECK(CoreOfEngine(engine).read_jobs.begun == jobs + 1);
    harness.SetPageCacheHits(1);
    CHECK(engine.ApproximateBytes(range) == cold_bytes);
    CHECK(cold_bytes < LargeStoreOptions(0).file_bytes);
  });
}

TEST_CASE(
    "Large store: the scrub finds a damaged partition of a filter or an index, and no read takes it for absence") {
  // Behind the rows of a table lie the partitions of its filter, and then those of its index.
  for (const bool in_filter : {true, false}) {
    CAPTURE(in_filter);
    SimHarness harness{Random(3), LargeStoreOptions(0)};
    harness.Run([&](Runtime& runtime, Engine& engine) {
      FillLargeStore(runtime, engine);
      const auto [path, table] = *DataTables(engine).begin();
      REQUIRE(table.is_partitioned);
      harness.disk().FlipBitAt({path, table.data_bytes + (in_filter ? 10 : table.index_bytes / 2), 0});
      CHECK((ReadLargeStore(engine) == 0) == in_filter);
      CHECK(engine.Scrub(UINT64_MAX, [](uint64_t, uint64_t) {}).code() == StatusCode::kCorruption);
    });
  }
}

TEST_CASE("Large store: whole indexes, as earlier releases wrote them, are rewritten only if they do not fit") {
  SimHarness harness{Random(4), LargeStoreOptions(kAmpleCacheBytes)};
  harness.Run(FillLargeStore);
  harness.Run([](Runtime& runtime, Engine& engine) {
    const auto before = DataTables(engine);
    runtime.scheduler.SleepFor(seconds(30));
    CHECK(AreAllTables(engine, false));
    CHECK(TablesGoneSince(before, engine) == 0);
  });
  harness.UseOptions(LargeStoreOptions(kSmallCacheBytes));
  harness.Run([](Runtime& runtime, Engine& engine) {
    CHECK(CoreOfEngine(engine).block_cache->GetUsage() <= kSmallCacheBytes);
    CHECK(ReadLargeStore(engine) == 0);
    runtime.scheduler.SleepFor(seconds(30));
    CHECK(AreAllTables(engine, true));
  });
}

TEST_CASE("Large store: a start reads few indexes, even if the cache has room for all") {
  EngineOptions options = LargeStoreOptions(4 * kAmpleCacheBytes);
  options.block_bytes = 512;
  SimHarness harness{Random(6), options};
  harness.Run([](Runtime& runtime, Engine& engine) {
    for (uint64_t number = 0; number < 2000; ++number) {
      WriteBatch batch;
      batch.Put(ColumnFamily::kData, Bytes(2000, 'a') + LongKey(number), "");
      while (!engine.Apply(batch).ok()) runtime.scheduler.SleepFor(seconds(1));
    }
    FillLargeStore(runtime, engine);
  });
  harness.Run([](Runtime&, Engine& engine) {
    uint64_t index_bytes = 0;
    for (const auto& [path, table] : DataTables(engine)) index_bytes += table.index_bytes;
    CHECK(AreAllTables(engine, false));
    CHECK(CoreOfEngine(engine).block_cache->GetUsage() < index_bytes / 3);
    CHECK(ReadLargeStore(engine) == 0);
  });
}

TEST_CASE("Large store: small changes at both ends rewrite none of the tables between them") {
  SimHarness harness{Random(5), LargeStoreOptions(kAmpleCacheBytes)};
  harness.Run([](Runtime& runtime, Engine& engine) {
    FillLargeStore(runtime, engine);
    const auto before = DataTables(engine);
    REQUIRE(before.size() > 20);
    CHECK(std::ranges::all_of(before, [](const auto& each) { return each.second.level == 6; }));
    const auto change = [&](bool deletes, std::initializer_list<uint64_t> numbers) {
      WriteBatch batch;
      for (const uint64_t number : numbers) {
        deletes ? batch.Delete(ColumnFamily::kData, LongKey(number))
                : batch.Put(ColumnFamily::kData, LongKey(number), "");
      }
      REQUIRE(engine.Apply(batch).ok());
      REQUIRE(engine.Flush().ok());
      runtime.scheduler.SleepFor(seconds(25));
    };
    // The second table is cheap to move by itself, but would take the first one along.
    change(true, {0, kLargeStoreKeys - 2});
    change(true, {2});
    CHECK(TablesGoneSince(before, engine) == 0);
    for (uint64_t number = 1; number < 24; number += 2) change(false, {number, kLargeStoreKeys - number});
    CHECK(TablesGoneSince(before, engine) == 0);
    CHECK_FALSE(engine.Get(ColumnFamily::kData, LongKey(2)).value().has_value());
    CHECK(engine.Get(ColumnFamily::kData, LongKey(1)).value() == "");
  });
}

TEST_CASE("Large store: level 0 is not merged while it holds an ingested table") {
  FamilyTables tables{.levels = std::vector<std::vector<TableFacts>>(7)};
  tables.levels[0].assign(3, {.name = "small", .first_key = "a", .last_key = "z", .bytes = 1000, .rows = 2});
  tables.levels[6] = {{.name = "large", .first_key = "a", .last_key = "z", .bytes = 200 << 20, .rows = 1000}};
  CHECK(MovesWithinLevel0(tables, {}).size() == 1);
  tables.levels[0][1].is_ingested = true;
  CHECK(MovesWithinLevel0(tables, {}).empty());
}

TEST_CASE("Large store: a scrub that is resumed reads the remaining files, and none that were written since") {
  SimHarness harness{Random(6), LargeStoreOptions(kAmpleCacheBytes)};
  std::vector<uint64_t> all;
  harness.Run([&](Runtime& runtime, Engine& engine) {
    FillLargeStore(runtime, engine);
    REQUIRE(engine.Scrub(UINT64_MAX, [&](uint64_t number, uint64_t) { all.push_back(number); }).ok());
  });
  REQUIRE(all.size() > 20);
  harness.Run([&](Runtime&, Engine& engine) {
    std::vector<uint64_t> rest;
    REQUIRE(engine.Scrub(all[9], [&](uint64_t number, uint64_t) { rest.push_back(number); }).ok());
    CHECK(rest == std::vector(all.begin() + 10, all.end()));
  });
}

}  // namespace
}  // namespace orrery::testing
