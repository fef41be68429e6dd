#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "raft/models/check.h"

/// Model J: a store's journal and its tables (docs/internals/decisions/0021-journal.md).
///
/// The history is one order of batches: an entry, its apply, a split or merge that changes two families at once, a
/// snapshot, and a cut of the log. Families are flushed one by one at any time, also during recovery. After any crashes
/// the store must hold a prefix of the history, with all that was synced. The rules of raft/region rest on that alone.
///
/// Rules, each with the run that breaks without it:
///
///   1. No table is written before the journal holds its rows durably (J2).
///   2. A checkpoint first moves the live log rows of the segments that it frees into RocksDB (J3).
///   3. It then flushes every family (J4).
///   4. The flush covers all batches that refer to an entry in those segments (J5).
///   5. Replay leaves out earlier changes of keys that a table was ingested for (J6).
///   6. Recovery writes the last group again before it applies anything: its sync may have failed (J7).
///
/// A row may be deferred: it is in the journal, and enters RocksDB only when it is revealed.
///
///   7. A checkpoint reveals all deferred rows before it flushes (J8).
///   8. It does so after it has fixed where replay will begin (J9).
///   9. A change that enters RocksDB at once ends the deferral of its row (J10).
///  10. A range is revealed before it is deleted or imported (J11).
///  11. A range is revealed before it is pinned for a snapshot (J12).
///  12. No segment is freed while an entry is read from it (J13).
namespace orrery::models {
namespace {

enum class Omitted : uint8_t {
  kNothing,
  kSeal,
  kSpill,
  kFlush,
  kLateCut,
  kIngestedSpans,
  kCopy,
  kReveal,
  kLateReveal,
  kSupersede,
  kRevealDeleted,
  kRevealPinned,
  kAwaitRead
};

struct JournalModel {
  /// Each family has one row, which holds the number of the step that wrote it.
  enum Family : uint8_t { kLog, kData, kRegion };
  using Rows = std::array<uint8_t, 3>;
  enum Step : uint8_t { kAppend = 1, kApply, kSplit, kSnapshotBegins, kSnapshotEnds, kCut };
  enum Phase : uint8_t { kRuns, kDown, kReplays };
  enum Checkpoint : uint8_t { kIdle, kBegun, kSpilled, kReplayFixed, kFlushing };

  struct State {
    Phase phase = kRuns;
    uint8_t appended = 0, cached = 0, durable = 0, promised = 0;  // Steps: in memory, the page cache, the disk.
    uint8_t start = 0, flushed = 0;                               // The checkpoint on the disk.
    Checkpoint checkpoint = kIdle;
    uint8_t next_start = 0, next_flushed = 0, unflushed = 0;
    uint8_t is_held = 0, is_ingested = 0, replayed = 0, crashes = 0, bad = 0;
    uint8_t is_read = 0;
    Rows memory = {}, tables = {}, deferred = {};  // A row that is not deferred is 0 there.
  };
  Omitted omitted;

  static void Write(uint8_t step, Rows& rows) {
    if (step == kApply || step == kSplit || step == kSnapshotBegins) rows[kData] = step;
    if (step >= kApply && step <= kSnapshotEnds) rows[kRegion] = step;
    if (step == kCut) rows[kLog] = 0;
  }
  static Rows After(uint8_t steps) {
    Rows rows = {kAppend <= steps ? uint8_t{kAppend} : uint8_t{0}};
    for (uint8_t step = 1; step <= steps; ++step) Write(step, rows);
    if (steps >= kSnapshotEnds) rows[kData] = kSnapshotEnds;
    return rows;
  }

  static void Reveal(State& n) {
    for (const Family family : {kData, kRegion}) {
      if (n.deferred[family] != 0) n.memory[family] = std::exchange(n.deferred[family], 0);
    }
  }

  void Apply(State& n, bool defers) const {
    Rows changed = {};
    Write(++n.appended, changed);
    if (n.appended == kCut) n.memory[kLog] = 0;
    for (const Family family : {kData, kRegion}) {
      if (changed[family] == 0) continue;
      const bool deletes_range = family == kData && n.appended == kSnapshotBegins;
      if (defers && !deletes_range) {
        n.deferred[family] = changed[family];
        continue;
      }
      n.memory[family] = changed[family];
      if (omitted != (deletes_range ? Omitted::kRevealDeleted : Omitted::kSupersede)) n.deferred[family] = 0;
    }
    // It stays 2 once a batch refers to the entry.
    if (n.appended == kAppend) n.is_held = 1;
    if (n.appended == kApply && n.is_held == 1) n.is_held = 2;
  }

  const char* Bad(const State& s) const {
    constexpr std::array<const char*, 4> kViolations = {nullptr, "VIOLATION: recovery ends in no promised state",
                                                        "VIOLATION: a snapshot holds an old row",
                                                        "VIOLATION: an entry is read from a free segment"};
    return kViolations.at(s.bad);
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    const auto step = [&](const char* what, auto change) {
      State n = s;
      change(n);
      emit(n, [what] { return std::string(what); });
    };
    if (s.crashes < 2) {
      step("the process is killed", [](State& n) { Crash(n); });
      step("the power fails", [](State& n) { Crash(n), n.cached = n.durable; });
    }
    if (s.phase == kDown) {
      return step("recovery begins", [&](State& n) {
        if (omitted != Omitted::kCopy) n.durable = n.cached;
        n.phase = kReplays, n.appended = n.cached, n.replayed = n.flushed;
      });
    }
    for (const Family family : {kLog, kData, kRegion}) {
      step("a family is flushed", [&](State& n) {
        if (omitted != Omitted::kSeal && n.phase == kRuns) n.cached = n.durable = n.appended;
        n.tables[family] = n.memory[family];
        n.unflushed &= static_cast<uint8_t>(~(1U << family));
      });
    }
    if (s.phase == kReplays) return step("recovery goes on", [&](State& n) { Replay(n); });
    if (s.crashes > 0) return;
    Run(s, step);
    Read(s, step);
    MakeCheckpoint(s, step);
  }

  template <class Do>
  void Run(const State& s, const Do& step) const {
    step("the journal is synced", [](State& n) { n.cached = n.durable = n.promised = n.appended; });
    if (s.crashes < 2) step("a sync fails", [](State& n) { n.cached = n.appended, Crash(n); });
    const bool imports = s.appended == kSnapshotBegins && s.is_ingested == 0;
    if (imports && s.durable == s.appended && s.tables[kData] == s.memory[kData]) {
      step("the snapshot is ingested",
           [](State& n) { n.tables[kData] = n.memory[kData] = kSnapshotEnds, n.is_ingested = 1; });
    }
    const bool may_append = s.appended < kCut && !imports && (s.appended != kAppend || s.durable == kAppend);
    if (may_append) {
      step("the next batch is applied", [&](State& n) { Apply(n, false); });
      step("the next batch is applied, and its rows are deferred", [&](State& n) { Apply(n, true); });
    }
  }

  template <class Do>
  void Read(const State& s, const Do& step) const {
    if (s.appended != kSnapshotBegins) {
      step("the rows are pinned for a snapshot", [&](State& n) {
        if (omitted != Omitted::kRevealPinned) Reveal(n);
        const Rows expected = After(n.appended);
        if (n.memory[kData] != expected[kData] || n.memory[kRegion] != expected[kRegion]) n.bad = 2;
      });
    }
    if (s.is_read != 0) {
      step("the read of the entry ends", [](State& n) {
        n.is_read = 0;
        if (n.start >= kAppend) n.bad = 3;
      });
    } else if (s.appended >= kAppend && s.appended < kCut && s.memory[kLog] == 0 && omitted != Omitted::kSpill) {
      step("a read of the entry begins in the journal", [](State& n) { n.is_read = 1; });
    }
  }

  template <class Do>
  void MakeCheckpoint(const State& s, const Do& step) const {
    for (uint8_t start = s.start; s.checkpoint == kIdle && start <= s.appended; ++start) {
      step("a checkpoint begins",
           [&](State& n) { n.checkpoint = kBegun, n.next_start = start, n.next_flushed = n.appended; });
    }
    if (s.checkpoint == kBegun) {
      step("old log rows are spilled", [&](State& n) {
        n.checkpoint = kSpilled;
        if (omitted == Omitted::kLateReveal) Reveal(n);
        if (omitted == Omitted::kSpill || n.next_start < kAppend || n.appended >= kCut) return;
        n.memory[kLog] = kAppend;
        if (n.is_held == 1) n.is_held = 0;
      });
    }
    if (s.checkpoint == kSpilled) {
      step("the beginning of replay is fixed", [&](State& n) {
        if (omitted != Omitted::kLateCut) n.next_flushed = n.appended;
        n.checkpoint = kReplayFixed;
      });
    }
    if (s.checkpoint == kReplayFixed) {
      step("the flush begins", [&](State& n) {
        if (omitted != Omitted::kReveal && omitted != Omitted::kLateReveal) Reveal(n);
        n.checkpoint = kFlushing, n.unflushed = omitted == Omitted::kFlush ? 3 : 7;
      });
    }
    const bool awaits_read = s.is_read != 0 && s.next_start >= kAppend && omitted != Omitted::kAwaitRead;
    if (s.checkpoint == kFlushing && s.unflushed == 0 && s.durable >= s.next_flushed && !awaits_read) {
      step("the checkpoint is written",
           [](State& n) { n.start = n.next_start, n.flushed = n.next_flushed, n.checkpoint = kIdle; });
    }
  }

  static void Crash(State& n) {
    n.phase = kDown, n.memory = n.tables, n.deferred = {}, n.checkpoint = kIdle;
    n.appended = n.replayed = n.next_start = n.next_flushed = n.unflushed = n.is_read = 0;
    ++n.crashes;
  }

  void Replay(State& n) const {
    if (n.replayed < n.appended) {
      const uint8_t data = n.memory[kData];
      Write(++n.replayed, n.memory);
      if (n.appended >= kSnapshotEnds && omitted != Omitted::kIngestedSpans) n.memory[kData] = data;
      if (n.replayed == kApply && n.is_held == 2 && n.start >= kAppend) n.bad = 1;
      return;
    }
    if (n.start < kAppend && n.appended >= kAppend && n.appended < kCut) n.memory[kLog] = kAppend;
    // A snapshot that has begun is installed anew.
    if (n.appended == kSnapshotBegins) n.memory[kData] = kSnapshotBegins;
    n.bad |= n.appended < n.promised || n.memory != After(n.appended) ? 1 : 0;
    n.phase = kRuns;
  }
};

int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  runs.Holds("J1 as built", JournalModel{Omitted::kNothing});
  runs.Breaks("J2 a table is written ahead of the journal", JournalModel{Omitted::kSeal});
  runs.Breaks("J3 a checkpoint drops live log rows", JournalModel{Omitted::kSpill});
  runs.Breaks("J4 a checkpoint leaves a family unflushed", JournalModel{Omitted::kFlush});
  runs.Breaks("J5 the flush covers only what came before the spill", JournalModel{Omitted::kLateCut});
  runs.Breaks("J6 replay writes over an ingested table", JournalModel{Omitted::kIngestedSpans});
  runs.Breaks("J7 recovery trusts the page cache", JournalModel{Omitted::kCopy});
  runs.Breaks("J8 a checkpoint leaves rows deferred", JournalModel{Omitted::kReveal});
  runs.Breaks("J9 a checkpoint reveals rows too early", JournalModel{Omitted::kLateReveal});
  runs.Breaks("J10 a deferred row outlives a later change", JournalModel{Omitted::kSupersede});
  runs.Breaks("J11 a deferred row outlives its range", JournalModel{Omitted::kRevealDeleted});
  runs.Breaks("J12 a snapshot is pinned without deferred rows", JournalModel{Omitted::kRevealPinned});
  runs.Breaks("J13 a segment is freed under a read", JournalModel{Omitted::kAwaitRead});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
