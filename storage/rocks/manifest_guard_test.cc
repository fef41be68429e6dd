#include "storage/rocks/manifest_guard.h"

#include <doctest/doctest.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <string>
#include <vector>

#include "storage/range_export.h"
#include "storage/rocks/manifest.h"
#include "storage/testing/model_engine.h"
#include "storage/testing/sim_harness.h"

// The manifest through power losses, failed syncs and damage.
namespace orrery::testing {
namespace {

/// Its table's record in the manifest spans several sectors.
Bytes LongKey(int number) {
  return std::to_string(number) + Bytes(5000, 'k');
}

Status FlushRow(Engine& engine, int number) {
  WriteBatch batch;
  batch.Put(ColumnFamily::kData, LongKey(number), "value");
  ORRERY_RETURN_IF_ERROR(engine.Apply(batch));
  ORRERY_RETURN_IF_ERROR(engine.Sync());
  return engine.Flush();
}

Status OpenAndFindRows(SimHarness& harness, int count) {
  const auto find = [count](Runtime& /*runtime*/, Engine& engine) {
    for (int row = 0; row < count; ++row) CHECK(engine.Get(ColumnFamily::kData, LongKey(row))->has_value());
  };
  return harness.RunAndCrash(find, false);
}

TEST_CASE("Manifest: a power loss may leave holes in its last record") {
  int holes = 0;
  for (uint64_t seed = 1; seed <= 120; ++seed) {
    CAPTURE(seed);
    SimHarness harness(Random(seed), EngineOptions{.compaction_readahead_bytes = 0});
    if (seed % 3 == 0) harness.Encrypt();
    const auto story = [&](Runtime& /*runtime*/, Engine& engine) {
      if (seed % 2 == 0) REQUIRE(engine.StartJournal().ok());
      REQUIRE(FlushRow(engine, 0).ok());
      harness.disk().FreezeAtSync(sim::PathClass::kManifest, 1 + seed / 2 % 2);
      FlushRow(engine, 1).IgnoreError();
    };
    REQUIRE(harness.RunAndCrash(story, true).ok());
    harness.disk().ClearFaults();
    holes += harness.probes().hits["sim.disk.manifest_hole"];
    const Status opened = OpenAndFindRows(harness, 2);
    CHECK_MESSAGE(opened.ok(), opened.ToString());
  }
  CHECK(holes >= 3);
}

TEST_CASE("Manifest: damage to a synced record is not taken for a torn end") {
  SimHarness harness(Random(1), EngineOptions{.compaction_readahead_bytes = 0});
  harness.Run([](Runtime& runtime, Engine& engine) {
    for (int row = 0; row < 2; ++row) REQUIRE(FlushRow(engine, row).ok());
    runtime.scheduler.SleepFor(seconds(1));
  });
  sim::SimDisk& disk = harness.disk();
  std::vector<uint64_t> records;
  const auto note = [&records](const ManifestEdit& edit) {
    records.push_back(edit.offset);
    return Status::Ok();
  };
  const std::string name = ReadManifest(disk, note).value().name;
  const auto check_refused = [&] {
    for (const uint64_t offset : records) {
      CAPTURE(offset);
      disk.FlipBitAt({.path = name, .offset = offset});
      const Status opened = OpenAndFindRows(harness, 0);
      CHECK(opened.code() == StatusCode::kCorruption);
      CHECK_MESSAGE(opened.message().starts_with(name), opened.ToString());
      disk.FlipBitAt({.path = name, .offset = offset});
    }
  };
  check_refused();
  // Without this file, only a later record vouches for one.
  REQUIRE(disk.Remove("engine/SYNCED").ok());
  records.pop_back();
  check_refused();
  CHECK(OpenAndFindRows(harness, 2).ok());
}

TEST_CASE("Manifest: the records of a recovery are vouched for as soon as the engine is open") {
  SimHarness harness(Random(1), EngineOptions{.compaction_readahead_bytes = 0});
  REQUIRE(OpenAndFindRows(harness, 0).ok());
  const ManifestSummary manifest = CheckManifest(harness.disk()).value();
  harness.disk().FlipBitAt({.path = manifest.name, .offset = manifest.bytes - 1});
  CHECK(OpenAndFindRows(harness, 0).code() == StatusCode::kCorruption);
}

TEST_CASE("Manifest: an ingestion whose record cannot be synced keeps its tables") {
  const KeyRange range{ColumnFamily::kData, "", ""};
  ModelEngine source;
  REQUIRE(FlushRow(source, 0).ok());
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    SimHarness harness(Random(seed), EngineOptions{.compaction_readahead_bytes = 0});
    sim::SimDisk& disk = harness.disk();
    // From the moment at which RocksDB links the table into its own folder.
    disk.SetObserver([&disk](const sim::DiskOp& op) {
      if (op.kind != sim::DiskOpKind::kLink || !op.path.ends_with(".link")) return;
      disk.SetFault(sim::DiskFault::kSyncError, sim::PathClass::kManifest, {.probability = 0.5, .times_max = 1});
    });
    const auto story = [&](Runtime& /*runtime*/, Engine& engine) {
      for (Status status; status.ok();) {
        RangeExport content(source.TakeSnapshot(), {range}, {});
        const auto import = engine.BeginImport("r", {&range, 1}).value();
        while (!import->complete()) REQUIRE(import->AddChunk(content.NextChunk()->value_or("")).ok());
        status = import->Finish(WriteBatch());
      }
    };
    REQUIRE(harness.RunAndCrash(story, seed % 3 == 0).ok());
    disk.SetObserver(nullptr);
    disk.ClearFaults();
    const Status opened = OpenAndFindRows(harness, 1);
    CHECK_MESSAGE(opened.ok(), opened.ToString());
  }
}

TEST_CASE(
    "ManifestGuard: the current manifest has at most one unsynced record, and outlasts any attempt to delete it") {
  SimHarness harness(Random(1));
  harness.Run([&](Runtime& runtime, Engine& /*engine*/) {
    ManifestGuard guard;
    const std::unique_ptr<rocksdb::Env> env = guard.Wrap(runtime.rocks.env());
    rocksdb::FileSystem& files = *env->GetFileSystem();
    const auto path = [&](const std::string& name) { return runtime.rocks.PathOf("other/" + name); };
    const auto syncs = [&] { return harness.disk().done(sim::DiskOpKind::kSync, sim::PathClass::kManifest); };
    const auto make_current = [&](const std::string& name) {
      std::unique_ptr<rocksdb::FSWritableFile> manifest;
      REQUIRE(files.NewWritableFile(path(name), {}, &manifest, nullptr).ok());
      REQUIRE(manifest->Append("one", {}, nullptr).ok());
      REQUIRE(manifest->Sync({}, nullptr).ok());
      REQUIRE(rocksdb::WriteStringToFile(&files, name, path("next.dbtmp"), true).ok());
      REQUIRE(files.RenameFile(path("next.dbtmp"), path("CURRENT"), {}, nullptr).ok());
      return manifest;
    };
    REQUIRE(harness.disk().MakeDirectory("other").ok());
    const auto manifest = make_current("MANIFEST-000005");
    const uint64_t syncs_before = syncs();
    for (const char* record : {"two", "three", "four"}) REQUIRE(manifest->Append(record, {}, nullptr).ok());
    CHECK(syncs() == syncs_before + 2);
    CHECK(guard.synced() == SyncedSizes::File{5, 3});
    REQUIRE(manifest->Sync({}, nullptr).ok());
    CHECK(guard.synced() == SyncedSizes::File{5, 15});
    CHECK_FALSE(env->DeleteFile(path("MANIFEST-000005")).ok());
    make_current("MANIFEST-000009");
    CHECK(env->DeleteFile(path("MANIFEST-000005")).ok());
  });
}

}  // namespace
}  // namespace orrery::testing
