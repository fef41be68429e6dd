#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/fiber/domain.h"
#include "storage/journal/deferred_rows.h"
#include "storage/journal/log_rows.h"
#include "storage/key_codec.h"
#include "storage/snapshot_chunk.h"
#include "storage/testing/sim_harness.h"

// The rows that the journal keeps out of RocksDB.
namespace orrery::testing {
namespace {

constexpr RegionId kHeldRegion(7);

Bytes StoredEntryAt(uint64_t index) {
  Bytes entry;
  EncodeEntry(kHeldRegion, LogIndex(index), {.term = Term(1), .payload = Bytes(100, 'e')}, &entry);
  return entry;
}

void AppendHeld(Engine& engine, uint64_t first, uint64_t last) {
  for (uint64_t index = first; index <= last; ++index) {
    WriteBatch batch;
    batch.Put(ColumnFamily::kRaft, RaftEntryKey(kHeldRegion, LogIndex(index)), StoredEntryAt(index));
    REQUIRE(engine.Apply(batch).ok());
  }
  REQUIRE(engine.Sync().ok());
}

TEST_CASE("HeldRows: it agrees with an ordered map, whatever is put and erased where") {
  Random random(1);
  journal::HeldRows held;
  std::map<journal::LogRow, journal::Extent> model;
  const auto any_row = [&random] {
    const RegionId region(1 + random.Below(3));
    return journal::LogRow{region, LogIndex(random.Below(12))};
  };
  for (uint64_t step = 0; step < 5000; ++step) {
    const journal::LogRow changed = any_row();
    if (random.Chance(step / 250 % 2 == 0 ? 0.7 : 0.1)) {
      held.Put(changed, model[changed] = {.at = {1, step}, .bytes = step});
    } else {
      held.Erase(changed);
      model.erase(changed);
    }
    REQUIRE(held.size() == model.size());
    const journal::LogRow asked = any_row();
    const auto expected = model.lower_bound(asked);
    const std::optional<journal::HeldRows::Row> found = held.From(asked);
    REQUIRE(found.has_value() == (expected != model.end()));
    if (found) REQUIRE((found->name == expected->first && found->extent == expected->second));
    REQUIRE((held.Find(asked) == (model.contains(asked) ? std::optional(expected->second) : std::nullopt)));
  }
}

TEST_CASE("Deferred rows: snapshots see them once revealed, and no old value returns") {
  const Bytes key = journal::DeferredRow{kHeldRegion, 0}.Key();
  const KeyRange rows{ColumnFamily::kMeta, Bytes(kMachinePrefix), "u/n"};
  SimHarness harness(Random(1), EngineOptions{});
  std::optional<Bytes> expected;
  const auto write = [&](Runtime&, Engine& engine) {
    REQUIRE(engine.StartJournal().ok());
    engine.DeferRows();
    const auto put = [&](const Bytes& value) {
      WriteBatch batch;
      batch.Put(rows.family, key, value);
      REQUIRE(engine.Apply(batch).ok());
      CHECK(engine.Get(rows.family, key).value() == value);
      expected = value;
    };
    put("first");
    CHECK(engine.TakeSnapshot()->Get(rows.family, key).value() == std::nullopt);
    REQUIRE(engine.Reveal(rows).ok());
    put("second");
    CHECK(engine.TakeSnapshot()->Get(rows.family, key).value() == "first");
    SUBCASE("it stays") {}
    SUBCASE("a value replaces it that is too large to be deferred") {
      put(Bytes(10'000, 'v'));
    }
    SUBCASE("its range is deleted") {
      REQUIRE(engine.Flush().ok());
      WriteBatch batch;
      batch.Delete(rows.family, key);
      REQUIRE(engine.Apply(batch).ok());
      put("third");
      batch.Clear();
      batch.DeleteRange(rows.family, rows.begin, rows.end);
      REQUIRE(engine.Apply(batch).ok());
      expected.reset();
    }
    SUBCASE("its range is imported") {
      const auto import = engine.BeginImport("r", {&rows, 1}).value();
      REQUIRE(import->AddChunk(SnapshotChunkBuilder(0, 0).Finish(true)).ok());
      REQUIRE(import->Finish(WriteBatch()).ok());
      expected.reset();
    }
    REQUIRE(engine.Flush().ok());
    CHECK(engine.TakeSnapshot()->Get(rows.family, key).value() == expected);
  };
  REQUIRE(harness.RunAndCrash(write, true).ok());
  harness.Run([&](Runtime&, Engine& engine) { CHECK(engine.Get(rows.family, key).value() == expected); });
}

TEST_CASE("Old entries: they are read from tables and from the journal, also while a checkpoint frees it") {
  SimHarness harness(Random(1), EngineOptions{});
  harness.probes().bent_sites.insert("storage.journal.slow_read");
  harness.Run([&](Runtime& runtime, Engine& engine) {
    REQUIRE(engine.StartJournal().ok());
    const auto check = [&](uint64_t begin, uint64_t end, size_t bytes_max, size_t count) {
      const Result<std::vector<Bytes>> values =
          engine.ReadEntries(kHeldRegion, LogIndex(begin), LogIndex(end), bytes_max);
      REQUIRE(values.ok());
      REQUIRE(values->size() == count);
      for (size_t i = 0; i < count; ++i) CHECK((*values)[i] == StoredEntryAt(begin + i));
    };
    AppendHeld(engine, 5, 9);
    REQUIRE(engine.Flush().ok());
    AppendHeld(engine, 10, 14);
    check(4, 15, SIZE_MAX, 0);
    check(6, 15, SIZE_MAX, 4);
    check(6, 15, 1, 1);
    check(10, 13, SIZE_MAX, 3);
    check(11, 20, 150, 2);
    const Task flusher = runtime.domain.Spawn("flusher", [&] { REQUIRE(engine.Flush().ok()); });
    check(10, 15, SIZE_MAX, 5);
    REQUIRE(engine.Flush().ok());
    check(5, 15, SIZE_MAX, 10);
  });
}

}  // namespace
}  // namespace orrery::testing
