#include <doctest/doctest.h>

#include <string_view>

#include "runtime/fiber/long_work.h"
#include "storage/rocks/rocks_engine_impl.h"
#include "storage/testing/sim_harness.h"

// What reads cost when the data is far larger than the block cache, and that the shortcuts change no answer.
namespace orrery::testing {
namespace {

/// Only the even ones exist.
constexpr uint64_t kColdKeys = 8000;
constexpr uint64_t kColdSamples = 400;

/// Half a megabyte fills three levels, and the block cache holds two blocks.
EngineOptions ColdOptions() {
  EngineOptions options;
  options.write_buffer_bytes = uint64_t{64} << 10;
  options.file_bytes = uint64_t{32} << 10;
  options.level_base_bytes = uint64_t{64} << 10;
  options.block_cache_bytes = uint64_t{10} << 10;
  options.large_value_bytes = 2000;
  options.reclaim_after = Duration(0);
  return options;
}

Bytes ColdKey(uint64_t number) {
  Bytes key = "key";
  Encoder(key).BigEndian64(number);
  return key;
}

Bytes ColdVersion(uint64_t number, uint64_t at) {
  Bytes key = ColdKey(number);
  Encoder(key).BigEndian64(~at);
  return key;
}

Bytes ColdValue(uint64_t number) {
  return std::to_string(number).append(100, 'v');
}

void ApplyPatiently(Runtime& runtime, Engine& engine, const WriteBatch& batch) {
  Status applied = engine.Apply(batch);
  for (; applied.code() == StatusCode::kBusy; applied = engine.Apply(batch)) runtime.scheduler.SleepFor(seconds(1));
  REQUIRE(applied.ok());
}

/// The version `at` of every `step`th key, in an order that makes all levels overlap.
void WriteColdVersions(Runtime& runtime, Engine& engine, uint64_t at, uint64_t step = 2) {
  WriteBatch batch;
  for (uint64_t i = 0; i < kColdKeys / step; ++i) {
    const uint64_t number = i * 1237 % (kColdKeys / step) * step;
    batch.Put(ColumnFamily::kWrite, ColdVersion(number, at), ColdValue(number));
    if (batch.count() < 100) continue;
    ApplyPatiently(runtime, engine, batch);
    batch.Clear();
    runtime.scheduler.SleepFor(seconds(1));
  }
  ApplyPatiently(runtime, engine, batch);
  REQUIRE(engine.Flush().ok());
  runtime.scheduler.SleepFor(seconds(10));
}

uint64_t ColdFigure(Engine& engine, std::string_view name) {
  for (const EngineFigure& figure : engine.Figures()) {
    if (figure.name == name) return figure.value;
  }
  ORRERY_UNREACHABLE("no such figure");
}

/// For each read.
struct ColdCost {
  double blocks = 0;
  double jobs = 0;
};

/// Reads keys that exist, with the version that `expected_at` gives for their number, or else those between them.
ColdCost ReadColdKeys(
    Engine& engine, bool exist, uint64_t (*expected_at)(uint64_t) = [](uint64_t) { return uint64_t{1}; }) {
  const uint64_t blocks = ColdFigure(engine, "page_cache_reads");
  const uint64_t jobs = ColdFigure(engine, "read_jobs");
  const std::unique_ptr<EngineSnapshot> state = engine.TakeSnapshot();
  for (uint64_t i = 0; i < kColdSamples; ++i) {
    const uint64_t number = i * 773 % (kColdKeys / 2) * 2 + (exist ? 0 : 1);
    std::optional<EngineVersion> expected;
    if (exist) expected = {.at = expected_at(number), .value = ColdValue(number)};
    const Result<std::optional<EngineVersion>> newest = state->GetNewest(ColdKey(number));
    REQUIRE_MESSAGE((newest.ok() && *newest == expected), number);
  }
  return {.blocks = static_cast<double>(ColdFigure(engine, "page_cache_reads") - blocks) / kColdSamples,
          .jobs = static_cast<double>(ColdFigure(engine, "read_jobs") - jobs) / kColdSamples};
}

/// A seek for a key that no filter holds must still find the rows behind it.
void CheckColdSeeks(Engine& engine) {
  for (uint64_t number = 1; number + 40 < kColdKeys; number += 74) {
    const auto rows = engine.NewIterator({.family = ColumnFamily::kWrite, .begin = {}, .end = {}});
    rows->Seek(ColdVersion(number, UINT64_MAX));
    for (uint64_t next = number + 1; next < number + 40; next += 2, rows->Next()) {
      REQUIRE_MESSAGE((rows->Valid() && rows->key() == ColdVersion(next, 1)), next);
    }
    rows->SeekForPrev(ColdVersion(number, 0));
    REQUIRE_MESSAGE((rows->Valid() && rows->key() == ColdVersion(number - 1, 1)), number);
  }
}

TEST_CASE("Point reads: a new key costs next to no block, another one block, and the page cache no other thread") {
  for (const bool is_encrypted : {false, true}) {
    CAPTURE(is_encrypted);
    SimHarness harness{Random(1), ColdOptions()};
    if (is_encrypted) harness.Encrypt();
    harness.SetPageCacheHits(1);
    harness.Run([](Runtime& runtime, Engine& engine) {
      WriteColdVersions(runtime, engine, 1);
      const ColdCost absent = ReadColdKeys(engine, false);
      CHECK(absent.blocks <= 0.2);
      CHECK(absent.jobs == 0);
      const ColdCost present = ReadColdKeys(engine, true);
      CHECK(present.blocks > 0.8);
      CHECK(present.blocks <= 1.2);
      CHECK(present.jobs == 0);
      CheckColdSeeks(engine);
    });
  }
}

TEST_CASE("Point reads: a block that would have to come from the disk is neither missing, nor damage, nor an error") {
  for (const bool is_encrypted : {false, true}) {
    CAPTURE(is_encrypted);
    SimHarness harness{Random(2), ColdOptions()};
    if (is_encrypted) harness.Encrypt();
    harness.SetPageCacheHits(0.5);
    harness.Run([](Runtime& runtime, Engine& engine) {
      WriteColdVersions(runtime, engine, 1);
      const ColdCost cost = ReadColdKeys(engine, true);
      CHECK(cost.jobs > 0.3);
      CHECK(cost.jobs < 0.7);
      for (uint64_t number = 0; number < kColdKeys; number += 38) {
        REQUIRE(engine.Get(ColumnFamily::kWrite, ColdVersion(number, 1)).value() == ColdValue(number));
      }
      CheckColdSeeks(engine);
    });
    CHECK(harness.exit_reason().ok());
    CHECK(harness.probes().hits["storage.engine.read_corruption"] == 0);
  }
}

TEST_CASE("Point reads: tables without the prefix filter are searched, beside newer ones that have it") {
  SimHarness harness{Random(3), ColdOptions()};
  harness.SetPageCacheHits(1);
  harness.Run([](Runtime& runtime, Engine& engine) {
    RocksCore& core = dynamic_cast<RocksSnapshot&>(*engine.TakeSnapshot()).core();
    rocksdb::Status changed;
    core.InJob(Lane::kBackground, [&] {
      changed = core.db->SetOptions(core.Handle(ColumnFamily::kWrite), {{"prefix_extractor", "nullptr"}});
    });
    REQUIRE(changed.ok());
    WriteColdVersions(runtime, engine, 1);
  });
  harness.Run([](Runtime& runtime, Engine& engine) {
    CHECK(ReadColdKeys(engine, false).blocks > 1);
    ReadColdKeys(engine, true);
    WriteColdVersions(runtime, engine, 2, 40);
  });
  harness.Run([](Runtime&, Engine& engine) {
    ReadColdKeys(engine, true, [](uint64_t number) { return number % 40 == 0 ? uint64_t{2} : uint64_t{1}; });
    REQUIRE(engine.Compact([](uint64_t) { return true; }).ok());
    CHECK(ReadColdKeys(engine, false).blocks <= 0.2);
  });
}

TEST_CASE("Point reads: the loop counts what it reads as work, and leaves long reads and background walks to jobs") {
  SimHarness harness{Random(4), ColdOptions()};
  harness.SetPageCacheHits(1);
  harness.Run([](Runtime& runtime, Engine& engine) {
    WriteColdVersions(runtime, engine, 1);
    const Bytes large(20'000, 'l');
    const Bytes huge(200'000, 'h');
    WriteBatch batch;
    batch.Put(ColumnFamily::kData, "huge", huge);
    batch.Put(ColumnFamily::kData, "large", large);
    ApplyPatiently(runtime, engine, batch);
    REQUIRE(engine.Flush().ok());

    CHECK_FALSE(engine.TryGet(ColumnFamily::kData, "large").has_value());  // Its file is not open yet.
    CHECK(engine.Get(ColumnFamily::kData, "large").value() == large);
    CHECK(engine.Get(ColumnFamily::kData, "huge").value() == huge);
    CHECK_FALSE(engine.TryGet(ColumnFamily::kData, "huge").has_value());
    const size_t work = CountedWork();
    const auto at_once = engine.TryGet(ColumnFamily::kData, "large");
    CHECK(CountedWork() - work >= WorkOfBytes(large.size()));
    CHECK((at_once && at_once->value() == large));

    const uint64_t blocks = ColdFigure(engine, "page_cache_reads");
    const auto rows = engine.NewIterator({.family = ColumnFamily::kWrite, .begin = ColdKey(100), .end = {}});
    rows->BypassCache();
    rows->SeekToFirst();
    CHECK(rows->Valid());
    CHECK(ColdFigure(engine, "page_cache_reads") == blocks);
  });
}

}  // namespace
}  // namespace orrery::testing
