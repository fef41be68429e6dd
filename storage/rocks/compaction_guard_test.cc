#include <doctest/doctest.h>

#include "storage/testing/sim_harness.h"

namespace orrery::testing {
namespace {

constexpr int kGuardedTables = 4;
constexpr int kGuardedRows = 200;

/// Tables that overlap, so that their compaction rewrites them all.
void FlushTable(Engine& engine, int table) {
  WriteBatch batch;
  for (int row = 0; row < kGuardedRows; ++row) {
    batch.Put(ColumnFamily::kData, std::to_string(row * kGuardedTables + table), Bytes(2000, 'v'));
  }
  REQUIRE(engine.Apply(batch).ok());
  REQUIRE(engine.Flush().ok());
}

TEST_CASE("Engine: a compaction that is larger than the free space waits, and the store goes on") {
  EngineOptions options;
  options.level0_compaction_files = kGuardedTables;
  options.write_buffer_bytes = 1 << 20;
  options.wal_bytes_max = 1 << 20;
  options.reclaim_after = Duration(0);
  SimHarness harness{Random(1), options};
  bool finished = false;
  const auto story = [&](Runtime& runtime, Engine& engine) {
    for (int table = 0; table < kGuardedTables; ++table) {
      if (table == kGuardedTables - 1) harness.disk().SetSize(harness.disk().used_bytes() + (1 << 20));
      FlushTable(engine, table);
    }
    runtime.scheduler.SleepFor(seconds(70));
    CHECK(engine.Backlog().level0_files == kGuardedTables);
    CHECK(harness.probes().hits["storage.compaction.lacked_room"] > 0);
    CHECK(engine.Compact([](uint64_t) { return true; }).code() == StatusCode::kCancelled);
    WriteBatch small;
    small.Put(ColumnFamily::kMeta, "key", "value");
    CHECK(engine.Apply(small).ok());
    CHECK(engine.Sync().ok());

    harness.disk().SetSize(std::nullopt);
    runtime.scheduler.SleepFor(seconds(5));
    CHECK(engine.Backlog().level0_files < kGuardedTables);
    for (int row = 0; row < kGuardedRows * kGuardedTables; ++row) {
      CHECK(engine.Get(ColumnFamily::kData, std::to_string(row))->has_value());
    }
    finished = true;
  };
  CHECK(harness.RunAndCrash(story, false).ok());
  CHECK_MESSAGE(harness.exit_reason().ok(), harness.exit_reason().ToString());
  CHECK(finished);
}

}  // namespace
}  // namespace orrery::testing
