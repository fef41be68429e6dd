#include <doctest/doctest.h>

#include "storage/testing/sim_harness.h"

// A flush or compaction that fails while nobody writes, and nobody waits for it.
namespace orrery::testing {
namespace {

using CF = ColumnFamily;

WriteBatch Rows(int first, int count) {
  WriteBatch batch;
  for (int i = 0; i < count; ++i) batch.Put(CF::kData, "row" + std::to_string(first + i), Bytes(100, 'v'));
  return batch;
}

/// One batch fills the memory, the next one has it written out; then the story rests.
Status EndOfIdleStore(SimHarness& harness, int rows) {
  harness
      .RunAndCrash(
          [rows](Runtime& runtime, Engine& engine) {
            CHECK(engine.Apply(Rows(0, rows)).ok());
            CHECK(engine.Apply(Rows(rows, 1)).ok());
            runtime.scheduler.SleepFor(seconds(1));
          },
          false)
      .IgnoreError();
  return harness.exit_reason();
}

EngineOptions OneSmallBuffer() {
  EngineOptions options = SmallEngineOptions(Random(1));
  options.write_buffer_bytes = 64 * 1024;
  return options;
}

TEST_CASE("Engine: a store whose flush fails while it rests ends within a second") {
  for (const sim::DiskFault fault : {sim::DiskFault::kWriteError, sim::DiskFault::kSyncError, sim::DiskFault::kNoSpace,
                                     sim::DiskFault::kReadError}) {
    CAPTURE(sim::DiskFaultName(fault));
    SimHarness harness{Random(7), OneSmallBuffer()};
    harness.disk().SetFault(fault, sim::PathClass::kTable, {.probability = 1, .times_max = 1});
    const Status reason = EndOfIdleStore(harness, 1000);
    CHECK_MESSAGE(reason.message().starts_with("watch: "), reason.ToString());
    CHECK(reason.code() == (fault == sim::DiskFault::kNoSpace ? StatusCode::kNoSpace : StatusCode::kIoError));
    harness.disk().ClearFaults();
    harness.Run([](Runtime&, Engine& engine) { CHECK(engine.Get(CF::kData, "row7")->has_value()); });
  }
  SimHarness whole{Random(7), OneSmallBuffer()};
  CHECK(EndOfIdleStore(whole, 1000).ok());
  CHECK(whole.disk().done(sim::DiskOpKind::kCreate, sim::PathClass::kTable) > 0);
}

TEST_CASE("Engine: a write that finds the disk full fails as such, not as one to retry") {
  SimHarness harness{Random(7), OneSmallBuffer()};
  Status written;
  const auto story = [&](Runtime&, Engine& engine) {
    harness.disk().SetFault(sim::DiskFault::kNoSpace, sim::PathClass::kWal, {.probability = 1});
    written = engine.Apply(Rows(0, 1));
  };
  harness.RunAndCrash(story, false).IgnoreError();
  CHECK_MESSAGE(written.code() == StatusCode::kNoSpace, written.ToString());
}

TEST_CASE("Engine: a store closes after it failed to begin a log for several full write buffers") {
  for (const bool has_journal : {false, true}) {
    CAPTURE(has_journal);
    SimHarness harness{Random(7), OneSmallBuffer()};
    Status written;
    const auto story = [&](Runtime&, Engine& engine) {
      if (has_journal) REQUIRE(engine.StartJournal().ok());
      WriteBatch batch = Rows(0, 1000);
      for (int i = 0; i < 1000; ++i) batch.Put(CF::kLock, "lock" + std::to_string(i), Bytes(100, 'v'));
      REQUIRE(engine.Apply(batch).ok());
      harness.disk().SetFault(sim::DiskFault::kSyncError, sim::PathClass::kWal, {.probability = 1});
      written = engine.Apply(Rows(1000, 1));
    };
    harness.RunAndCrash(story, false).IgnoreError();
    CHECK_MESSAGE(written.code() == StatusCode::kIoError, written.ToString());
  }
}

TEST_CASE("Engine: whichever job finds the disk full, the store ends saying so") {
  // A compaction that fails so does not stop writes: RocksDB itself then names no cause to anybody.
  int ended = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SimHarness harness{Random(seed), OneSmallBuffer()};
    const auto story = [&](Runtime& runtime, Engine& engine) {
      for (int round = 0; round < 8; ++round) {
        harness.disk().SetFault(sim::DiskFault::kNoSpace, sim::PathClass::kTable, {.probability = 0.1});
        if (!engine.Apply(Rows(round, 300)).ok() || !engine.Flush().ok()) return;
        runtime.scheduler.SleepFor(seconds(1));
      }
    };
    harness.RunAndCrash(story, false).IgnoreError();
    const Status reason = harness.exit_reason();
    CHECK_MESSAGE((reason.ok() || reason.code() == StatusCode::kNoSpace), reason.ToString());
    ended += reason.ok() ? 0 : 1;
  }
  CHECK(ended > 10);
}

TEST_CASE("Engine: it opens again after a compaction of deletions has failed to write the manifest") {
  int ended = 0;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    EngineOptions options = OneSmallBuffer();
    options.write_buffer_bytes = options.wal_bytes_max = 1 << 20;
    options.manifest_bytes_max = 4096;
    options.reclaim_after = seconds(1);
    SimHarness harness{Random(seed), options};
    const auto story = [&](Runtime& runtime, Engine& engine) {
      for (int round = 0; round < 40; ++round) {
        WriteBatch batch = Rows(round, 1);
        if (round == 0) batch.Put(CF::kMeta, Bytes(4096, 'k'), "v");  // So every change begins a new manifest.
        for (int i = 0; i < 10; ++i) batch.Delete(CF::kData, "gone" + std::to_string(i));
        harness.disk().ClearFaults();
        if (!engine.Apply(batch).ok() || !engine.Flush().ok()) return;
        harness.disk().SetFault(sim::DiskFault::kNoSpace, sim::PathClass::kManifest, {.probability = 0.05});
        runtime.scheduler.SleepFor(seconds(2));
      }
    };
    harness.RunAndCrash(story, false).IgnoreError();
    ended += harness.exit_reason().message().starts_with("compaction: ") ? 1 : 0;
    harness.disk().ClearFaults();
    const Status opened =
        harness.RunAndCrash([](Runtime&, Engine& engine) { CHECK(engine.Get(CF::kData, "row0")->has_value()); }, false);
    CHECK_MESSAGE(opened.ok(), opened.ToString());
  }
  CHECK(ended > 10);
}

TEST_CASE("Engine: a compaction that finds rot ends the store as corruption, so that it is replaced") {
  int found = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SimHarness harness{Random(seed), OneSmallBuffer()};
    const auto story = [&](Runtime& runtime, Engine& engine) {
      CHECK(engine.Apply(Rows(0, 300)).ok());
      CHECK(engine.Flush().ok());
      for (uint64_t i = 0; i < 8; ++i)
        harness.disk().FlipBit(sim::PathClass::kTable, sim::SimDisk::RotWhere::kFirstQuarter, Random(seed).Split(i));
      for (int round = 0; round < 8; ++round) {
        if (!engine.Apply(Rows(round, 300)).ok() || !engine.Flush().ok()) return;
        runtime.scheduler.SleepFor(seconds(1));
      }
    };
    harness.RunAndCrash(story, false).IgnoreError();
    const Status reason = harness.exit_reason();
    CHECK_MESSAGE((reason.ok() || reason.code() == StatusCode::kCorruption), reason.ToString());
    found += reason.ok() ? 0 : 1;
  }
  CHECK(found > 10);
}

}  // namespace
}  // namespace orrery::testing
