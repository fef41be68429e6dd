#include <doctest/doctest.h>
#include <fmt/core.h>

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "storage/range_export.h"
#include "storage/testing/model_engine.h"
#include "storage/testing/sim_harness.h"

namespace orrery::testing {
namespace {

constexpr ColumnFamily kFamily = ColumnFamily::kData;
constexpr int kRows = 2000;
/// The tests drop the rows from kFirst up to kEnd, and keep 100 on each side.
constexpr int kFirst = 100;
constexpr int kEnd = kRows - 100;
constexpr size_t kKept = kRows - (kEnd - kFirst);

Bytes KeyOf(int row) {
  return fmt::format("key{:05}", row);
}

KeyRange Middle() {
  return {kFamily, KeyOf(kFirst), KeyOf(kEnd)};
}

EngineOptions SmallTables(uint64_t large_value_bytes = 0) {
  EngineOptions options;
  options.write_buffer_bytes = 64 << 10;
  options.file_bytes = 16 << 10;
  options.level_base_bytes = 64 << 10;
  options.block_bytes = 1 << 10;
  options.wal_bytes_max = 4 << 20;
  options.large_value_bytes = large_value_bytes;
  options.reclaim_after = Duration(0);
  return options;
}

uint64_t Figure(Engine& engine, std::string_view name) {
  uint64_t sum = 0;
  for (const EngineFigure& figure : engine.Figures()) sum += figure.name == name ? figure.value : 0;
  return sum;
}

Status ApplyWhenFree(Runtime& runtime, Engine& engine, const WriteBatch& batch) {
  Status status = engine.Apply(batch);
  for (; status.code() == StatusCode::kBusy; status = engine.Apply(batch)) runtime.scheduler.SleepFor(milliseconds(1));
  return status;
}

/// Writes every `step`th row, and deletes it instead if `value` is empty.
void WriteRows(Runtime& runtime, Engine& engine, int step, const Bytes& value) {
  for (int row = 0; row < kRows;) {
    WriteBatch batch;
    for (; row < kRows && batch.count() < 50; row += step) {
      value.empty() ? batch.Delete(kFamily, KeyOf(row)) : batch.Put(kFamily, KeyOf(row), value);
    }
    REQUIRE(ApplyWhenFree(runtime, engine, batch).ok());
  }
}

/// Leaves versions of the rows in the last level, in the levels above it, and in memory.
void Fill(Runtime& runtime, Engine& engine) {
  WriteRows(runtime, engine, 1, Bytes(100, 'a'));
  REQUIRE(engine.Compact([](uint64_t) { return true; }).ok());
  WriteRows(runtime, engine, 7, "");
  WriteRows(runtime, engine, 1, Bytes(100, 'b'));
  REQUIRE(engine.Sync().ok());
}

Status DropMiddle(Runtime& runtime, Engine& engine) {
  WriteBatch batch;
  batch.DeleteRange(kFamily, Middle().begin, Middle().end);
  return ApplyWhenFree(runtime, engine, batch);
}

void AwaitDrops(Runtime& runtime, Engine& engine) {
  for (int waits = 0; waits < 10'000 && Figure(engine, "unfinished_drops") > 0; ++waits) {
    runtime.scheduler.SleepFor(milliseconds(10));
  }
}

/// Walks both ways, and requires that no row shows an overwritten value.
size_t CountRows(EngineReader& reader) {
  const std::unique_ptr<EngineIterator> row = reader.NewIterator({kFamily, {}, {}});
  size_t forward = 0;
  for (row->SeekToFirst(); row->Valid(); row->Next()) forward += row->value().front() == 'a' ? kRows : 1;
  REQUIRE(row->status().ok());
  size_t backward = 0;
  for (row->SeekToLast(); row->Valid(); row->Prev()) ++backward;
  REQUIRE(forward == backward);
  return forward;
}

uint64_t StoredBytes(Engine& engine) {
  return Figure(engine, "table_bytes") + Figure(engine, "blob_bytes") - Figure(engine, "blob_garbage_bytes");
}

TEST_CASE("Drop: the rows vanish at once, and their space returns without a deletion for each") {
  for (const uint64_t large_value_bytes : {0, 64}) {
    CAPTURE(large_value_bytes);
    SimHarness harness(Random(1), SmallTables(large_value_bytes));
    harness.Run([&](Runtime& runtime, Engine& engine) {
      Fill(runtime, engine);
      const uint64_t stored = StoredBytes(engine);
      const uint64_t written = Figure(engine, "written_rows");
      REQUIRE(DropMiddle(runtime, engine).ok());
      CHECK(engine.Get(kFamily, KeyOf(kFirst)).value() == std::nullopt);
      CHECK(engine.ApproximateBytes(Middle()) == 0);
      CHECK(CountRows(engine) == kKept);
      AwaitDrops(runtime, engine);
      CHECK(CountRows(engine) == kKept);
      CHECK(Figure(engine, "written_rows") - written < 10);
      CHECK(StoredBytes(engine) < stored / 4);
    });
  }
}

TEST_CASE("Drop: the last reader of the dropped tables leaves their deletion to a background job") {
  SimHarness harness(Random(1), SmallTables());
  harness.Run([&](Runtime& runtime, Engine& engine) {
    const auto count_files = [&] { return harness.disk().List(SmallTables().folder).value().size(); };
    Fill(runtime, engine);
    REQUIRE(DropMiddle(runtime, engine).ok());
    std::unique_ptr<EngineIterator> kept = engine.NewIterator({kFamily, {}, KeyOf(kFirst)});
    kept->SeekToLast();  // A backward walk keeps its iterator of RocksDB between portions.
    AwaitDrops(runtime, engine);
    runtime.scheduler.SleepFor(seconds(1));
    const size_t files = count_files();
    kept.reset();
    CHECK(count_files() == files);
    runtime.scheduler.SleepFor(seconds(1));
    CHECK(count_files() < files);
  });
}

TEST_CASE("Drop: after a crash at any disk operation all rows are there or none, and later rows stay") {
  for (const bool has_journal : {false, true}) {
    uint64_t operations = 0;
    for (uint64_t crash_at = 0; crash_at <= operations; crash_at += 1 + operations / 60) {
      CAPTURE(has_journal);
      CAPTURE(crash_at);
      SimHarness harness(Random(2), SmallTables());
      bool is_durable = false;
      bool has_later_row = false;
      const auto drop = [&](Runtime& runtime, Engine& engine) {
        if (has_journal) REQUIRE(engine.StartJournal().ok());
        Fill(runtime, engine);
        const uint64_t before = harness.disk().mutations();
        if (crash_at > 0) harness.disk().FreezeAtMutation(crash_at);
        is_durable = DropMiddle(runtime, engine).ok() && engine.Sync().ok() && !harness.disk().frozen();
        WriteBatch later;
        later.Put(kFamily, KeyOf(kRows / 2), "later");
        has_later_row = ApplyWhenFree(runtime, engine, later).ok() && engine.Sync().ok() && !harness.disk().frozen();
        if (crash_at == 0) operations = harness.disk().mutations() - before;
      };
      harness.RunAndCrash(drop, crash_at % 2 == 0).IgnoreError();
      harness.Run([&](Runtime& runtime, Engine& engine) {
        const size_t rows = CountRows(engine);
        const bool is_later = engine.Get(kFamily, KeyOf(kRows / 2)).value() == "later";
        CHECK((rows == kKept + is_later || (rows == kRows && !is_durable)));
        CHECK((is_later || !has_later_row));
        AwaitDrops(runtime, engine);
        CHECK(Figure(engine, "unfinished_drops") == 0);
        CHECK(CountRows(engine) == rows);
      });
    }
    CHECK(operations > 60);
  }
}

TEST_CASE("Drop: it waits for an earlier snapshot of its keys, but not for one of other keys") {
  SimHarness harness(Random(3), SmallTables());
  harness.Run([&](Runtime& runtime, Engine& engine) {
    Fill(runtime, engine);
    std::unique_ptr<EngineSnapshot> earlier = engine.TakeSnapshot();
    const std::unique_ptr<EngineSnapshot> elsewhere = engine.TakeSnapshot();
    const auto end = std::make_shared<const Bytes>(KeyOf(kFirst));
    elsewhere->Confine(end, "", *end);
    const uint64_t written = Figure(engine, "written_rows");
    REQUIRE(DropMiddle(runtime, engine).ok());
    const std::unique_ptr<EngineSnapshot> later = engine.TakeSnapshot();
    runtime.scheduler.SleepFor(seconds(30));
    CHECK(CountRows(*earlier) == kRows);
    earlier.reset();
    AwaitDrops(runtime, engine);
    CHECK(Figure(engine, "unfinished_drops") == 0);
    CHECK(Figure(engine, "written_rows") - written < 10);
    CHECK(CountRows(*later) == kKept);
    CHECK(elsewhere->Get(kFamily, KeyOf(kFirst - 1)).value() == Bytes(100, 'b'));
  });
}

TEST_CASE("Drop: an import replaces the tables of its range, and deletes rows one by one only beside a reader") {
  for (const bool has_reader : {false, true}) {
    CAPTURE(has_reader);
    SimHarness harness(Random(4), SmallTables());
    harness.Run([&](Runtime& runtime, Engine& engine) {
      Fill(runtime, engine);
      const std::unique_ptr<EngineSnapshot> earlier = has_reader ? engine.TakeSnapshot() : nullptr;
      const uint64_t written = Figure(engine, "written_rows");
      ModelEngine source;
      source.families()[static_cast<size_t>(kFamily)][KeyOf(kRows / 2)] = "new";
      RangeExport rows(source.TakeSnapshot(), {Middle()}, {.chunk_bytes = 2000});
      const auto import = engine.BeginImport("r", std::vector{Middle()}).value();
      for (auto chunk = rows.NextChunk(); chunk.value(); chunk = rows.NextChunk()) {
        REQUIRE(import->AddChunk(*chunk.value()).ok());
      }
      REQUIRE(import->Finish(WriteBatch()).ok());
      CHECK(CountRows(engine) == kKept + 1);
      CHECK((Figure(engine, "written_rows") - written < 10) == !has_reader);
      if (has_reader) CHECK(CountRows(*earlier) == kRows);
    });
  }
}

TEST_CASE("Drop: an abandoned import leaves the deletion of its files to a job, or to the close") {
  for (const bool closes_at_once : {false, true}) {
    CAPTURE(closes_at_once);
    SimHarness harness(Random(1), SmallTables());
    const auto count_files = [&] { return harness.disk().List(SmallTables().folder + ".import").value().size(); };
    harness.Run([&](Runtime& runtime, Engine& engine) {
      ModelEngine source;
      source.families()[static_cast<size_t>(kFamily)][KeyOf(kRows / 2)] = "new";
      RangeExport rows(source.TakeSnapshot(), {Middle()}, {.chunk_bytes = 2000});
      auto import = engine.BeginImport("r", std::vector{Middle()}).value();
      REQUIRE(import->AddChunk(*rows.NextChunk().value()).ok());
      import.reset();
      CHECK(count_files() == 1);
      if (closes_at_once) return;
      runtime.scheduler.SleepFor(seconds(1));
      CHECK(count_files() == 0);
    });
    CHECK(count_files() == 0);
  }
}

}  // namespace
}  // namespace orrery::testing
