// The engine passes the read-back, and fails it when rows or files change behind the back of the check.

#include "faults/readback/read_back.h"

#include <doctest/doctest.h>

#include <functional>
#include <string>

#include "faults/readback/checked_reads.h"
#include "faults/readback/leftovers.h"
#include "faults/recovery/offline_tool.h"
#include "faults/scenario/run_features.h"
#include "raft/region/log/group_storage.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "sim/world.h"
#include "storage/key_codec.h"
#include "storage/rocks/rocks_engine.h"
#include "storage/snapshot_chunk.h"
#include "storage/store_ident.h"

namespace orrery::faults {
namespace {

WriteBatch BatchThatPuts(ColumnFamily family, ByteView key, ByteView value) {
  WriteBatch batch;
  batch.Put(family, key, value);
  return batch;
}

WriteBatch BatchThatDeletes(ColumnFamily family, ByteView key) {
  WriteBatch batch;
  batch.Delete(family, key);
  return batch;
}

/// One machine whose processes open an engine. It also gives them the engine inside the check.
class ReadBackScene final : private EngineWrapper {
 public:
  static constexpr NodeId kMachine{1};

  explicit ReadBackScene(uint64_t seed = 1)
      : world({.choices = {.seed = seed, .buggify_sites = {{std::string(kReadsBack), true}}, .buggify_active = 0}}) {
    world.AddNode(kMachine, nullptr);
    world.WrapEngines(this);
  }

  /// Runs a process that opens the engine and calls `body`, which may be empty.
  void Run(const std::function<void(Engine&)>& body = nullptr) {
    const std::optional<Status> status = RunOfflineTool(world, kMachine, [&](Runtime& runtime) {
      WriteStoreIdent(runtime.disk, {.cluster = "1", .store = StoreId(1), .incarnation = Incarnation(1)}).IgnoreError();
      ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Engine> engine, OpenRocksEngine(runtime, EngineOptions()));
      if (body) body(*engine);
      return Status::Ok();
    });
    CHECK(status.value_or(Status::Ok()).ToString() == "OK");
  }
  /// Applies `batch` durably in a process that the check does not see.
  void Tamper(const WriteBatch& batch) {
    world.WrapEngines(nullptr);
    Run([&](Engine& engine) { CHECK((engine.Apply(batch).ok() && engine.Sync().ok())); });
    world.WrapEngines(this);
  }
  void Sleep(Duration span) { world.RuntimeOf(kMachine).scheduler.SleepFor(span); }

  sim::World world;
  Engine* unchecked = nullptr;
  std::string violation;  ///< The first one, with its kind.
  /// Is called between the recovery of the engine and the check.
  std::function<void(Runtime&)> after_open;

 private:
  std::unique_ptr<Engine> Wrap(Runtime& runtime, const EngineOptions& options,
                               std::unique_ptr<Engine> engine) override {
    unchecked = engine.get();
    if (after_open) after_open(runtime);
    return read_back_.Wrap(runtime, options, std::move(engine));
  }

  ReadBack read_back_{world, [this](const std::string& name, const std::string&, const std::string& kind) {
                        if (violation.empty()) violation = name + "/" + kind;
                      }};
};

/// Its rows need no region.
constexpr ColumnFamily kPlainFamily = ColumnFamily::kMeta;

void PutThreeRows(Engine& engine) {
  for (const char* key : {"k1", "k3", "k5"}) CHECK(engine.Apply(BatchThatPuts(kPlainFamily, key, "v")).ok());
  CHECK(engine.Sync().ok());
}

Status ImportOneRow(Engine& engine, ByteView value) {
  const std::vector<KeyRange> ranges = {{kPlainFamily, "k0", "k9"}};
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RangeImport> import, engine.BeginImport("import", ranges));
  SnapshotChunkBuilder chunk(0, 0);
  chunk.Add({kPlainFamily, "k2", value});
  ORRERY_RETURN_IF_ERROR(import->AddChunk(chunk.Finish(true)));
  return import->Finish(BatchThatPuts(kPlainFamily, "imported", value));
}

TEST_CASE("Read-back: an engine passes through crashes within writes, imports and the conversion of its log") {
  uint64_t resumed_imports = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    ReadBackScene scene(seed);
    scene.Run([&](Engine& engine) {
      scene.world.CrashAtDiskMutation(ReadBackScene::kMachine, seed * 6, sim::CrashKind::kPowerLoss);
      for (Status status; status.ok();) {
        const std::unique_ptr<EngineSnapshot> before = engine.TakeSnapshot();
        WriteBatch batch = BatchThatPuts(kPlainFamily, "k4", "v");
        batch.DeleteRange(kPlainFamily, "k1", "k3");
        status = engine.Apply(batch);
        if (status.ok()) status = ImportOneRow(engine, std::to_string(scene.world.events()));
        if (status.ok()) status = before->ScanNow({kPlainFamily, {}, {}}, [](ByteView, ByteView) { return true; });
        if (status.ok()) status = engine.StartJournal();
      }
    });
    scene.world.Crash(ReadBackScene::kMachine, sim::CrashKind::kPowerLoss);
    scene.Run();
    CHECK_MESSAGE(scene.violation.empty(), scene.violation);
    CHECK(scene.world.SightingOf("faults.read_back.after_open").count == 2);
    resumed_imports += scene.world.SightingOf("storage.import.completed_at_open").count;
  }
  CHECK(resumed_imports > 0);
}

TEST_CASE("Read-back: a durable row is missing, extra or different after an open") {
  const auto violation_after = [](const WriteBatch& tampering) {
    ReadBackScene scene;
    scene.Run(PutThreeRows);
    scene.Tamper(tampering);
    scene.Run();
    return scene.violation;
  };
  CHECK(violation_after(BatchThatDeletes(kPlainFamily, "k3")) == "stored-row/missing");
  CHECK(violation_after(BatchThatPuts(kPlainFamily, "k3", "w")) == "stored-row/different");
  for (int family = 0; family < kColumnFamilyCount; ++family) {
    CHECK(violation_after(BatchThatPuts(static_cast<ColumnFamily>(family), "k2", "v")) == "stored-row/extra");
  }
}

TEST_CASE("Read-back: a crash may take the last unsynced batches, but no earlier one alone") {
  const auto violation_without = [](ByteView lost) {
    ReadBackScene scene;
    scene.Run([](Engine& engine) {
      for (const char* key : {"first", "second"}) CHECK(engine.Apply(BatchThatPuts(kPlainFamily, key, "v")).ok());
    });
    scene.Tamper(BatchThatDeletes(kPlainFamily, lost));
    scene.Run();
    return scene.violation;
  };
  CHECK(violation_without("second").empty());
  CHECK(violation_without("first") == "stored-prefix/");
}

TEST_CASE("Read-back: a running engine loses or gains a row") {
  const auto violation_of = [](const WriteBatch& tampering, const std::function<void(ReadBackScene&, Engine&)>& look) {
    ReadBackScene scene;
    scene.Run([&](Engine& engine) {
      PutThreeRows(engine);
      CHECK(scene.unchecked->Apply(tampering).ok());
      look(scene, engine);
    });
    return scene.violation;
  };
  const std::function<void(ReadBackScene&, Engine&)> looks[] = {
      [](ReadBackScene& scene, Engine& engine) {
        CHECK(engine.Flush().ok());
        scene.Sleep(seconds(1));
      },
      [](ReadBackScene&, Engine& engine) {
        for (const char* key : {"k3", "k4"}) CHECK(engine.Get(kPlainFamily, key).ok());
      },
      [](ReadBackScene&, Engine& engine) {
        const std::unique_ptr<EngineSnapshot> snapshot = engine.TakeSnapshot();
        const std::unique_ptr<EngineIterator> rows = snapshot->NewIterator({kPlainFamily, "k2", "k5"});
        rows->SeekToLast();
      },
  };
  for (const auto& look : looks) {
    CHECK(violation_of(WriteBatch(), look).empty());
    CHECK(violation_of(BatchThatDeletes(kPlainFamily, "k3"), look) == "stored-row/missing");
    CHECK(violation_of(BatchThatPuts(kPlainFamily, "k4", "v"), look) == "stored-row/extra");
  }
}

TEST_CASE("Read-back: an unsynced batch survives with a change too few, or with an older row too many") {
  const auto violation_after = [](const WriteBatch& tampering) {
    ReadBackScene scene;
    scene.Run([](Engine& engine) {
      PutThreeRows(engine);
      WriteBatch batch = BatchThatPuts(kPlainFamily, "k2", "v");
      batch.Delete(kPlainFamily, "k3");
      CHECK(engine.Apply(batch).ok());
    });
    scene.Tamper(tampering);
    scene.Run();
    return scene.violation;
  };
  CHECK(violation_after(BatchThatDeletes(kPlainFamily, "k2")) == "stored-prefix/");
  CHECK(violation_after(BatchThatPuts(kPlainFamily, "k3", "v")) == "stored-prefix/");
}

TEST_CASE("Read-back: a scan skips a row, repeats one, or leaves its range") {
  WrittenRows rows;
  for (const char* key : {"k1", "k3", "k5", "k7"}) rows.Apply(BatchThatPuts(kPlainFamily, key, "v"));
  const auto move_to = [&](bool forward, ByteView key) {
    std::string violation;
    const ViolationSink report = [&](const std::string& name, const std::string&, const std::string& kind) {
      violation = name + "/" + kind;
    };
    ReadCheck(rows.Present(), ReadCheck::LogRows::kJudged, report)
        .OnMove({kPlainFamily, "k0", "k8"}, {.forward = forward, .key = forward ? "k1" : "k7", .includes_key = false},
                ReadCheck::Row{key, "v"}, false);
    return violation;
  };
  for (const bool forward : {true, false}) {
    CHECK(move_to(forward, forward ? "k3" : "k5").empty());
    CHECK(move_to(forward, forward ? "k5" : "k3") == "stored-row/missing");
    CHECK(move_to(forward, forward ? "k2" : "k6") == "stored-row/extra");
    CHECK(move_to(forward, forward ? "k1" : "k7") == "stored-row/order");
    CHECK(move_to(forward, forward ? "k9" : "a") == "stored-row/order");
  }
}

TEST_CASE("Read-back: a write into the range of an unfinished import is named") {
  WrittenRows rows;
  const auto import = rows.BeginImport({{kPlainFamily, "k0", "k9"}}, {}, WriteBatch());
  CHECK_FALSE(rows.Apply(BatchThatPuts(kPlainFamily, "k9", "v")).has_value());
  CHECK(rows.Apply(BatchThatPuts(kPlainFamily, "k1", "v")).has_value());
  CHECK(rows.Apply(BatchThatDeletes(kPlainFamily, "k1")).has_value());
}

TEST_CASE("Read-back: an open leaves an import unfinished") {
  ReadBackScene scene;
  scene.after_open = [&](Runtime&) {
    CHECK(scene.unchecked->Apply(BatchThatPuts(ColumnFamily::kMeta, Bytes(kImportPrefix) + "1", "v")).ok());
  };
  scene.Run();
  CHECK(scene.violation == "stored-leftover/import");
}

TEST_CASE("Read-back: an open leaves a file or a row behind") {
  const auto violation_with = [](const std::string& path) {
    ReadBackScene scene;
    scene.after_open = [&](Runtime& runtime) {
      CHECK(runtime.disk.MakeDirectory(path.substr(0, path.find('/'))).ok());
      CHECK(runtime.disk.WriteFileDurably(path, "content").ok());
    };
    scene.Run();
    return scene.violation;
  };
  CHECK(violation_with("engine.import/1-1.sst") == "stored-leftover/staged-file");
  CHECK(violation_with("engine/000999.sst") == "stored-leftover/table");
  CHECK(violation_with("quarantine.tmp/IDENT") == "stored-leftover/quarantine");

  ReadBackScene scene;
  scene.Run([](Engine& engine) { CHECK(engine.Apply(BatchThatPuts(ColumnFamily::kLock, "k", "v")).ok()); });
  scene.Run();
  CHECK(scene.violation == "stored-leftover/row");
}

TEST_CASE("Read-back: every row of a store belongs to one replica or to a range that is being cleared") {
  const auto leftover_with = [](const WriteBatch& more) {
    const RegionId region(2);
    const RegionRecord record{.self = PeerId(5), .begin = "b", .end = "d", .conf = {.members = {{.peer = PeerId(5)}}}};
    WriteBatch batch = BatchThatPuts(ColumnFamily::kRaft, RaftRecordKey(region, RaftTag::kRegionState),
                                     EncodeGroupRecord(region, RaftTag::kRegionState, EncodeRegionRecord(record)));
    batch.Put(ColumnFamily::kData, "c", "v");
    batch.Put(ColumnFamily::kMeta, MachineKey(region, "table"), "v");
    batch.Append(more);
    WrittenRows rows;
    rows.Apply(batch);
    return FindRegionLeftover(rows).value_or(Leftover()).kind;
  };
  const auto tombstone = [](uint64_t region, const Tombstone& content) {
    return BatchThatPuts(ColumnFamily::kMeta, TombstoneKey(RegionId(region)), EncodeTombstone(content));
  };
  CHECK(leftover_with(WriteBatch()).empty());
  CHECK(leftover_with(BatchThatPuts(ColumnFamily::kWrite, "a", "v")) == "row");
  CHECK(leftover_with(BatchThatPuts(ColumnFamily::kWrite, "d", "v")) == "row");
  CHECK(leftover_with(BatchThatPuts(ColumnFamily::kMeta, MachineKey(RegionId(3), ""), "v")) == "machine-row");
  CHECK(leftover_with(BatchThatPuts(ColumnFamily::kRaft, RaftEntryKey(RegionId(3), LogIndex(1)), "v")) == "record");
  CHECK(leftover_with(tombstone(2, {.peer = PeerId(4)})).empty());
  CHECK(leftover_with(tombstone(2, {.peer = PeerId(5)})) == "replica");
  CHECK(leftover_with(tombstone(2, {.peer = Tombstone::kMerged})) == "row");
  CHECK(leftover_with(tombstone(3, {.peer = PeerId(1), .clearing = true, .begin = "c", .end = "e"})) == "overlap");
  WriteBatch clearing = tombstone(3, {.peer = PeerId(1), .clearing = true, .begin = "d", .end = ""});
  clearing.Put(ColumnFamily::kWrite, "d", "v");
  CHECK(leftover_with(clearing).empty());
}

}  // namespace
}  // namespace orrery::faults
