#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "storage/journal/deferred_rows.h"
#include "storage/journal/reader.h"
#include "storage/key_codec.h"
#include "storage/range_export.h"
#include "storage/testing/model_engine.h"
#include "storage/testing/sim_harness.h"

// An engine with a journal on the simulated disk: through crashes, failed syncs and damage.
namespace orrery::testing {
namespace {

EngineOptions SmallJournal() {
  return {.write_buffer_bytes = 16 << 10, .wal_bytes_max = 32 << 10, .compaction_readahead_bytes = 0};
}

uint64_t FigureOf(Engine& engine, std::string_view name) {
  const std::vector<EngineFigure> figures = engine.Figures();
  return std::ranges::find(figures, name, &EngineFigure::name)->value;
}

Status ApplyPatiently(Runtime& runtime, Engine& engine, const WriteBatch& batch) {
  for (;; runtime.scheduler.SleepFor(milliseconds(1))) {
    if (Status status = engine.Apply(batch); status.code() != StatusCode::kBusy) return status;
  }
}

/// A store's life in small: two logs that grow, are applied and are cut, a third that rests, and snapshots that replace
/// the rows. Applied indexes and write ids are deferred. The engine is converted on the way. After each step its
/// content is known.
class JournalHistory {
 public:
  static constexpr size_t kSteps = 60;

  explicit JournalHistory(uint64_t seed, bool encrypts = false) : harness(Random(seed), SmallJournal()) {
    if (encrypts) harness.Encrypt();
  }

  /// Goes on behind the last step that the engine holds, until the disk or the history ends.
  void Play(Runtime& runtime, Engine& engine, size_t last = kSteps) {
    engine.DeferRows();
    for (size_t step = states_.size(); step <= last; ++step) {
      if (step >= kConvertedAt && !engine.StartJournal().ok()) return;
      if (!Step(runtime, engine, step).ok()) return;
    }
  }

  /// The engine holds the state after some step, and none before the last that was synced.
  void Verify(Engine& engine) {
    const ModelEngine::Families found = Read(engine);
    const auto state = std::find(states_.begin() + static_cast<ptrdiff_t>(synced_), states_.end(), found);
    REQUIRE(state != states_.end());
    states_.erase(state + 1, states_.end());
    synced_ = states_.size() - 1;
  }

  /// Whether the open succeeded.
  bool Boot(bool power_loss, bool plays) {
    const Status opened = harness.RunAndCrash(
        [&](Runtime& runtime, Engine& engine) {
          Verify(engine);
          if (plays) Play(runtime, engine);
        },
        power_loss);
    REQUIRE_MESSAGE((opened.ok() || opened.code() == StatusCode::kIoError), opened.ToString());
    harness.disk().FreezeAtMutation(0);
    return opened.ok();
  }

  bool is_complete() const { return synced_ == kSteps; }

  SimHarness harness;

 private:
  static constexpr size_t kConvertedAt = 5;
  static constexpr ByteView kStepKey = "u/step";

  /// By ScanNow, which alone shows the rows that the journal holds.
  static ModelEngine::Families Read(Engine& engine) {
    ModelEngine::Families rows;
    for (size_t family = 0; family < rows.size(); ++family) {
      const KeyRange all{static_cast<ColumnFamily>(family), family == 0 ? "u" : "", ""};
      engine.ScanNow(all, [&](ByteView key, ByteView value) { return rows[family].emplace(key, value).second; })
          .IgnoreError();
    }
    return rows;
  }

  static Bytes PayloadOf(size_t step) { return std::to_string(step) + Bytes(1000 + step, static_cast<char>(step)); }
  static RegionId RegionOf(size_t step) { return RegionId(step == kConvertedAt ? 3 : 1 + step % 2); }

  Status Import(Engine& engine, size_t step, const WriteBatch& last) {
    const KeyRange range{ColumnFamily::kData, "", ""};
    WriteBatch rows;
    for (const char* key : {"k1", "k2", "k5"}) rows.Put(range.family, key, "imported " + std::to_string(step));
    EraseRange(range, states_.back());
    ApplyToModel(rows, states_.back());
    ModelEngine source;
    ORRERY_RETURN_IF_ERROR(source.Apply(rows));
    RangeExport content(source.TakeSnapshot(), {range}, {});
    ORRERY_ASSIGN_OR_RETURN(const auto import, engine.BeginImport("r", {&range, 1}));
    while (!import->complete()) ORRERY_RETURN_IF_ERROR(import->AddChunk(content.NextChunk().value().value()));
    return import->Finish(last);
  }

  Status Step(Runtime& runtime, Engine& engine, size_t step) {
    const bool imports = step % 23 == 0;
    WriteBatch batch;
    batch.Put(ColumnFamily::kMeta, kStepKey, std::to_string(step));
    const Bytes applied = PayloadOf(step - 1);
    if (step % 3 == 1 || step == kConvertedAt) {
      const RegionId region = RegionOf(step);
      Bytes entry;
      EncodeEntry(region, LogIndex(step), {.term = Term(1), .payload = PayloadOf(step)}, &entry);
      batch.Put(ColumnFamily::kRaft, RaftEntryKey(region, LogIndex(step)), entry);
      batch.Put(ColumnFamily::kRaft, RaftRecordKey(region, RaftTag::kHardState),
                EncodeGroupRecord(region, RaftTag::kHardState, std::to_string(step)));
    } else if (step % 3 == 2 && !imports) {
      const WriteBatch::Origin origin{RegionOf(step - 1), LogIndex(step - 1), applied};
      batch.SetOrigins({&origin, 1});
      batch.Put(ColumnFamily::kData, "k" + std::to_string(step % 7), ByteView(applied).substr(1, 900));
      batch.SetOrigins({});
      batch.Put(ColumnFamily::kRaft, RaftRecordKey(origin.region, RaftTag::kApplyState), std::to_string(step));
      batch.Put(ColumnFamily::kMeta, journal::DeferredRow{origin.region, step % 4}.Key(), std::to_string(step));
      batch.Put(ColumnFamily::kWrite, "version " + std::to_string(step % 5), Bytes(6000, static_cast<char>(step)));
    } else if (!imports) {
      batch.Delete(ColumnFamily::kData, "k" + std::to_string(step % 7));
      // One log is cut early, the other only after it has left the journal.
      const size_t cut = step % 2 == 0 ? step - 2 : step - 26;
      if (cut < step) batch.Delete(ColumnFamily::kRaft, RaftEntryKey(RegionOf(cut), LogIndex(cut)));
      if (step % 15 == 0) batch.DeleteRange(ColumnFamily::kMeta, kMachinePrefix, "u/n");
    }
    states_.push_back(states_.back());
    ApplyToModel(batch, states_.back());
    ORRERY_RETURN_IF_ERROR(imports ? Import(engine, step, batch) : ApplyPatiently(runtime, engine, batch));
    if (!imports && step % 3 != 1 && step != kSteps) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(engine.Sync());
    synced_ = step;
    // Most rows stay deferred until a checkpoint or the crash.
    if (step % 4 != 0) return Status::Ok();
    for (const ColumnFamily family : {ColumnFamily::kMeta, ColumnFamily::kRaft}) {
      if (!engine.Reveal({family, "", ""}).ok()) return Status::Ok();
    }
    const bool is_current = Read(engine) == states_.back();
    CHECK((is_current || harness.disk().frozen()));
    return Status::Ok();
  }

  std::vector<ModelEngine::Families> states_{1};
  size_t synced_ = 0;
};

TEST_CASE(
    "Journal: a crash at every disk operation, and again during the recovery, keeps a prefix with all that was "
    "synced") {
  bool encrypts = false;
  SUBCASE("plain") {}
  SUBCASE("encrypted") {
    encrypts = true;
  }
  JournalHistory whole(0, encrypts);
  REQUIRE(whole.Boot(false, true));
  REQUIRE(whole.is_complete());
  for (const char* probe :
       {"started", "checkpoint", "spilled", "value_referred_to", "row_read", "revealed", "revealed_by_checkpoint"}) {
    CHECK_MESSAGE(whole.harness.probes().hits[std::string("storage.journal.") + probe] > 0, std::string(probe));
  }
  CHECK(whole.harness.disk().done(sim::DiskOpKind::kRename, sim::PathClass::kWal) > 0);  // A segment was reused.
  for (uint64_t crash = 1; crash <= whole.harness.disk().mutations(); ++crash) {
    CAPTURE(crash);
    JournalHistory history(crash, encrypts);
    Random random(crash);
    history.harness.disk().FreezeAtMutation(crash);
    history.Boot(random.Chance(0.7), true);
    // Some recoveries are interrupted at each of their operations in turn.
    const uint64_t stride = crash % 40 == 0 ? 1 : 30;
    for (uint64_t again = 1 + random.Below(stride);; again += 1 + random.Below(stride)) {
      history.harness.disk().FreezeAtMutation(again);
      if (history.Boot(random.Chance(0.7), false)) break;
    }
    if (crash % 8 != 0) continue;
    REQUIRE(history.Boot(true, true));
    REQUIRE(history.is_complete());
    REQUIRE(history.Boot(true, false));
  }
}

TEST_CASE("Journal: with the groups of 4 KiB of production, crashes keep a prefix with all that was synced") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    JournalHistory history(seed, seed % 4 == 0);
    EngineOptions options = SmallJournal();
    options.wal_bytes_max = 8 << 20;
    history.harness.UseOptions(options);
    Random random(seed);
    for (int crash = 0; crash < 4; ++crash) {
      history.harness.disk().FreezeAtMutation(1 + random.Below(300));
      history.Boot(random.Chance(0.7), true);
    }
    REQUIRE(history.Boot(true, true));
    REQUIRE(history.is_complete());
    REQUIRE(history.Boot(true, false));
  }
}

TEST_CASE("Journal: a failed sync of the manifest, of CURRENT or of a directory is no reason to refuse the next open") {
  size_t stopped = 0;
  for (uint64_t seed = 1; seed <= 120; ++seed) {
    CAPTURE(seed);
    JournalHistory history(seed, seed % 5 == 0);
    sim::SimDisk& disk = history.harness.disk();
    const sim::FaultRate rate{.probability = 0.04, .times_max = 1};
    if (seed % 3 == 0) {
      disk.SetFault(sim::DiskFault::kDirectorySyncError, sim::PathClass::kOther, rate);
    } else {
      disk.SetFault(sim::DiskFault::kSyncError, sim::PathClass::kManifest, rate);
      disk.SetFault(sim::DiskFault::kSyncError, sim::PathClass::kCurrent, rate);
    }
    history.Boot(seed % 2 == 0, true);
    stopped += history.is_complete() ? 0 : 1;
    disk.ClearFaults();
    disk.FreezeAtMutation(1 + Random(seed).Below(60));
    history.Boot(true, false);
    REQUIRE(history.Boot(true, false));
  }
  CHECK(stopped > 60);
}

TEST_CASE("Journal: what a failed sync left in the page cache is recovered whole or not at all") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    JournalHistory history(seed);
    sim::SimDisk& disk = history.harness.disk();
    const auto play = [&](Runtime& runtime, Engine& engine) {
      history.Play(runtime, engine, 7 + 3 * (seed % 5));
      disk.SetFault(sim::DiskFault::kSyncError, sim::PathClass::kWal, {.probability = 1, .times_max = 1});
      history.Play(runtime, engine);
    };
    REQUIRE(history.harness.RunAndCrash(play, false).ok());
    REQUIRE_FALSE(history.harness.exit_reason().ok());
    disk.FreezeAtMutation(15 + seed);
    history.Boot(true, false);
    REQUIRE(history.Boot(true, false));
  }
}

TEST_CASE("Journal: a sync keeps the batches that came during the conversion") {
  size_t overlapping = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SimHarness harness(Random(seed), EngineOptions{});
    size_t applied = 0;
    const auto convert = [&](Runtime& runtime, Engine& engine) {
      bool is_converted = false;
      const Task converter = runtime.domain.Spawn("converter", [&] { is_converted = engine.StartJournal().ok(); });
      // Disk jobs take no time here, so only another job can come between them.
      for (; !is_converted; runtime.offload.Run(Lane::kRead, [] {})) {
        WriteBatch batch;
        batch.Put(ColumnFamily::kData, std::to_string(applied++), "v");
        REQUIRE(ApplyPatiently(runtime, engine, batch).ok());
      }
      REQUIRE(engine.Sync().ok());
    };
    REQUIRE(harness.RunAndCrash(convert, true).ok());
    size_t found = 0;
    harness.Run([&](Runtime&, Engine& engine) {
      REQUIRE(engine.ScanNow({ColumnFamily::kData, "", ""}, [&](ByteView, ByteView) { return ++found > 0; }).ok());
    });
    CHECK(found == applied);
    overlapping += applied > 1 ? 1 : 0;
  }
  CHECK(overlapping >= 10);
}

TEST_CASE("Journal: a conversion whose checkpoint cannot be written stops the store, and is done at the next start") {
  JournalHistory history(1);
  const auto play = [&](Runtime& runtime, Engine& engine) {
    history.Play(runtime, engine, 4);
    history.harness.disk().SetFault(sim::DiskFault::kSyncError, sim::PathClass::kOther,
                                    {.probability = 1, .times_max = 1});
    history.Play(runtime, engine);
  };
  REQUIRE(history.harness.RunAndCrash(play, true).ok());
  CHECK(history.harness.exit_reason().message().find("starting the journal") != std::string_view::npos);
  REQUIRE(history.Boot(true, true));
  CHECK(history.is_complete());
}

/// All that a recovery would apply; or why it refuses.
Result<Bytes> ReplayOf(Disk& disk) {
  ORRERY_ASSIGN_OR_RETURN(const auto reader, journal::Reader::Open(disk, kEngineFolder));
  REQUIRE(reader != nullptr);
  WriteBatch all;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const WriteBatch batch, reader->Next());
    if (batch.empty()) return all.Encoded();
    all.Append(batch);
  }
}

TEST_CASE("Journal: damage is refused with the name of a file, or changes nothing") {
  JournalHistory history(1);
  const auto play = [&](Runtime& runtime, Engine& engine) {
    history.Play(runtime, engine);
    runtime.scheduler.SleepFor(seconds(1));
    history.Play(runtime, engine, JournalHistory::kSteps + 4);
    runtime.scheduler.SleepFor(seconds(1));
  };
  REQUIRE(history.harness.RunAndCrash(play, false).ok());
  sim::SimDisk& disk = history.harness.disk();
  const Bytes intact = ReplayOf(disk).value();
  size_t refused = 0;
  for (const std::string& name : disk.List(kEngineFolder).value_or({})) {
    if (!journal::GenerationOf(name) && name != journal::kCheckpointName) continue;
    const std::string path = "engine/" + name;
    const Bytes content = disk.ReadFile(path, SIZE_MAX).value();
    const auto check = [&](const std::optional<Bytes>& damaged) {
      REQUIRE((damaged ? disk.WriteFileDurably(path, *damaged) : disk.Remove(path)).ok());
      const Result<Bytes> replay = ReplayOf(disk);
      REQUIRE((replay.ok() ? *replay == intact : replay.code() == StatusCode::kCorruption));
      if (!replay.ok()) CHECK(replay.status().message().starts_with("engine/"));
      refused += replay.ok() ? 0 : 1;
    };
    check(std::nullopt);
    for (size_t at = 0; at < content.size(); at += at % journal::kSectorBytes < 24 ? 8 : 244) {
      INFO(path, " at ", at);
      Bytes damaged = content;
      damaged[at] ^= 4;
      check(damaged);
      if (at % journal::kSectorBytes != 0) continue;
      check(content.substr(0, at));
      check(damaged.replace(at, journal::kSectorBytes, journal::kSectorBytes, '\0'));
    }
    REQUIRE(disk.WriteFileDurably(path, content).ok());
  }
  CHECK(refused > 100);
}

TEST_CASE("Journal: with a damaged encryption header, neither a log nor a segment passes for a torn tail") {
  for (const std::string_view suffix : {".log", ".jnl"}) {
    CAPTURE(suffix);
    JournalHistory history(1, true);
    const auto play = [&](Runtime& runtime, Engine& engine) {
      history.Play(runtime, engine, suffix == ".log" ? 4 : 7);
    };
    REQUIRE(history.harness.RunAndCrash(play, true).ok());
    sim::SimDisk& disk = history.harness.disk();
    disk.Remove("engine/SYNCED").IgnoreError();  // Nothing else vouches for them.
    for (const std::string& name : disk.List(kEngineFolder).value_or({})) {
      if (name.ends_with(suffix)) disk.FlipBitAt({.path = "engine/" + name, .offset = 20});
    }
    const Status opened = history.harness.RunAndCrash([](Runtime&, Engine&) {}, false);
    CHECK(opened.code() == StatusCode::kCorruption);
    CHECK(opened.message().find(std::string(suffix) + ": its encryption header") != std::string_view::npos);
  }
}

TEST_CASE("Journal: an engine that has lost all of it, or the end of its manifest, does not open") {
  for (const bool cuts_manifest : {false, true}) {
    JournalHistory history(1);
    history.harness.Run([&](Runtime& runtime, Engine& engine) {
      history.Play(runtime, engine);
      REQUIRE(engine.Flush().ok());
    });
    sim::SimDisk& disk = history.harness.disk();
    for (const std::string& name : disk.List(kEngineFolder).value_or({})) {
      const bool is_journal = journal::GenerationOf(name) || name == journal::kCheckpointName;
      if (name == "SYNCED" || (is_journal && !cuts_manifest)) REQUIRE(disk.Remove("engine/" + name).ok());
      if (!cuts_manifest || !name.starts_with("MANIFEST")) continue;
      const std::unique_ptr<File> manifest = disk.Open("engine/" + name, OpenMode::kCreate).value();
      REQUIRE(manifest->Truncate(manifest->SizeBytes().value() * 9 / 10).ok());
    }
    const Status opened = history.harness.RunAndCrash([](Runtime&, Engine&) {}, false);
    CHECK(opened.code() == StatusCode::kCorruption);
    CHECK(opened.message().find(cuts_manifest ? "MANIFEST" : "JOURNAL is missing") != std::string_view::npos);
  }
}

TEST_CASE("Journal budgets: its files stay near its size, whatever the sizes of the batches, and over restarts") {
  constexpr uint64_t kJournalBytes = 256 << 10;
  SimHarness harness(
      Random(1),
      EngineOptions{.write_buffer_bytes = 64 << 10, .wal_bytes_max = kJournalBytes, .compaction_readahead_bytes = 0});
  const auto write = [&](Runtime& runtime, Engine& engine) {
    REQUIRE(engine.StartJournal().ok());
    Random random(1);
    for (int i = 0; i < 1000; ++i) {
      WriteBatch batch;
      batch.Put(ColumnFamily::kData, "k", Bytes(i < 800 && random.Chance(0.1) ? kJournalBytes / 2 : 2000, 'v'));
      REQUIRE(ApplyPatiently(runtime, engine, batch).ok());
      REQUIRE(engine.Sync().ok());
    }
    runtime.scheduler.SleepFor(seconds(1));
    uint64_t bytes = 0;
    runtime.offload.Run(Lane::kBackground, [&] {
      const std::vector<std::string> names = runtime.disk.List(kEngineFolder).value();
      for (const std::string& name : names) {
        if (journal::GenerationOf(name)) bytes += runtime.disk.ReadFile(kEngineFolder + ("/" + name), SIZE_MAX)->size();
      }
    });
    CHECK(bytes <= 2 * kJournalBytes);
  };
  for (int start = 0; start < 3; ++start) REQUIRE(harness.RunAndCrash(write, false).ok());
}

TEST_CASE("Journal budgets: one write for a sync, no log rows in RocksDB, and a large value on the disk twice") {
  constexpr uint64_t kValueBytes = 64 << 10;
  constexpr uint64_t kEntries = 200;
  SimHarness harness(Random(1), EngineOptions{.write_buffer_bytes = 1 << 20,
                                              .wal_bytes_max = 4 << 20,
                                              .level0_compaction_files = 64,
                                              .level0_stop_files = 256});
  harness.Run([&](Runtime& runtime, Engine& engine) {
    REQUIRE(engine.StartJournal().ok());
    sim::SimDisk& disk = harness.disk();
    uint64_t written = 0;
    disk.SetObserver(
        [&written](const sim::DiskOp& op) { written += op.kind == sim::DiskOpKind::kWrite ? op.length : 0; });
    const auto journal_operations = [&disk](sim::DiskOpKind kind) { return disk.done(kind, sim::PathClass::kWal); };
    const uint64_t syncs = journal_operations(sim::DiskOpKind::kSync);
    const uint64_t writes = journal_operations(sim::DiskOpKind::kWrite);
    const uint64_t rows = FigureOf(engine, "written_rows");
    const RegionId region(1);
    for (uint64_t index = 1; index <= kEntries; ++index) {
      const Bytes payload(kValueBytes, static_cast<char>(index));
      const StoredEntry entry{.term = Term(1), .payload = payload};
      WriteBatch append;
      append.Put(ColumnFamily::kRaft, RaftEntryKey(region, LogIndex(index)),
                 EncodeEntryHead(region, LogIndex(index), entry), payload);
      if (index > 10) append.Delete(ColumnFamily::kRaft, RaftEntryKey(region, LogIndex(index - 10)));
      REQUIRE(ApplyPatiently(runtime, engine, append).ok());
      REQUIRE(engine.Sync().ok());
      WriteBatch apply;
      const WriteBatch::Origin origin{region, LogIndex(index), payload};
      apply.SetOrigins({&origin, 1});
      apply.Put(ColumnFamily::kData, std::to_string(index), payload);
      REQUIRE(ApplyPatiently(runtime, engine, apply).ok());
      runtime.scheduler.SleepFor(milliseconds(5));
      REQUIRE(FigureOf(engine, "journal_bytes") <= 4 << 20);
    }
    CHECK(FigureOf(engine, "written_rows") - rows == kEntries);
    // But for those that extend a new file.
    CHECK(journal_operations(sim::DiskOpKind::kWrite) - writes <=
          journal_operations(sim::DiskOpKind::kSync) - syncs + 5);
    REQUIRE(engine.Flush().ok());
    disk.SetObserver(nullptr);
    CHECK(written <= kEntries * kValueBytes * 22 / 10);
    CHECK(FigureOf(engine, "journal_bytes") <= journal::kSectorBytes);
  });
}

}  // namespace
}  // namespace orrery::testing
