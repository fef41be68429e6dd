#include <doctest/doctest.h>

#include <algorithm>
#include <deque>

#include "api/keys/keys.h"
#include "storage/range_export.h"
#include "storage/testing/sim_harness.h"
#include "txn/mvcc/scan.h"

// Reads through the engine's caches (storage/cache/read_caches.h): what they return, and how many steps they take.

namespace orrery::txn {
namespace {

using Pairs = std::vector<std::pair<Bytes, Bytes>>;

Bytes KeyOf(uint64_t number) {
  Bytes key;
  Encoder(key).BigEndian64(number);
  return RowKey(KeyMode::kTransactional, Keyspace(), key);
}

/// Writes versions and locks, and keeps what a reader must see.
class History {
 public:
  using Versions = std::map<Bytes, std::map<uint64_t, CommitKind>>;

  explicit History(Runtime& runtime, Engine& engine) : runtime_(runtime), engine_(engine) {}

  void Commit(uint64_t key, CommitKind kind) { Record(key, now += 2, kind); }
  void Record(uint64_t key, uint64_t at, CommitKind kind) {
    CommitRecord record{.kind = kind, .start = Timestamp(at - 1)};
    if (kind == CommitKind::kPut && !has_long_values) record.value = std::to_string(at);
    if (kind == CommitKind::kPut && has_long_values) {
      batch.Put(ColumnFamily::kData, VersionKey(KeyOf(key), record.start), std::to_string(at));
    }
    batch.Put(ColumnFamily::kWrite, VersionKey(KeyOf(key), Timestamp(at)), Encode(record));
    versions[KeyOf(key)][at] = kind;
  }
  /// As garbage collection does.
  void RemoveOldest(uint64_t key) {
    auto& of_key = versions[KeyOf(key)];
    if (of_key.empty()) return;
    batch.Delete(ColumnFamily::kWrite, VersionKey(KeyOf(key), Timestamp(of_key.begin()->first)));
    of_key.erase(of_key.begin());
  }
  void Lock(uint64_t key) {
    batch.Put(ColumnFamily::kLock, KeyOf(key), Encode(LockRecord{.kind = LockKind::kDelete, .primary = "p"}));
    locks.insert(KeyOf(key));
  }
  void Unlock(uint64_t key) {
    batch.Delete(ColumnFamily::kLock, KeyOf(key));
    locks.erase(KeyOf(key));
  }
  void Apply() {
    while (!engine_.Apply(batch).ok()) runtime_.scheduler.SleepFor(milliseconds(1));
    batch.Clear();
  }
  RegionSnapshot Snapshot() { return {Region{.id = RegionId(1)}, LogIndex(), engine_.TakeSnapshot()}; }

  /// The engine's steps for a read of the present state.
  uint64_t StepsOf(const std::function<void(const RegionSnapshot&)>& read) {
    const uint64_t before = Steps();
    read(Snapshot());
    return Steps() - before;
  }

  WriteBatch batch;
  Versions versions;
  std::set<Bytes> locks;
  uint64_t now = 10;
  bool has_long_values = false;

 private:
  uint64_t Steps() {
    const std::vector<EngineFigure> figures = engine_.Figures();
    return std::ranges::find(figures, std::string_view("read_steps"), &EngineFigure::name)->value;
  }

  Runtime& runtime_;
  Engine& engine_;
};

struct State {
  RegionSnapshot snapshot;
  History::Versions versions;
  std::set<Bytes> locks;

  /// "!" stands for a lock.
  std::optional<Bytes> Expected(const Bytes& key, uint64_t at) const {
    if (locks.contains(key)) return "!";
    std::optional<Bytes> value;
    if (!versions.contains(key)) return value;
    for (const auto& [commit, kind] : versions.at(key)) {
      if (commit <= at && kind == CommitKind::kPut) value = std::to_string(commit);
      if (commit <= at && kind == CommitKind::kDelete) value.reset();
    }
    return value;
  }
};

Bytes Shown(const SeenRow& row) {
  return row.lock ? "!" : row.value;
}

Pairs ReadRange(
    const RegionSnapshot& snapshot, uint64_t at, const MvccScan::Options& options, size_t limit,
    const std::function<void()>& between_rows = [] {}) {
  MvccScan scan(snapshot, {.at = Timestamp(at)}, options);
  Pairs pairs;
  while (pairs.size() < limit) {
    const Result<std::optional<SeenRow>> row = scan.Next();
    REQUIRE(row.ok());
    if (!*row) break;
    pairs.emplace_back((*row)->row_key, Shown(**row));
    between_rows();
  }
  return pairs;
}

constexpr uint64_t kRandomKeys = 40;

void ChangeAtRandom(History& history, Random& random) {
  for (uint64_t changes = 1 + random.Below(4); changes > 0; --changes) {
    const uint64_t key = random.Below(kRandomKeys);
    const uint64_t choice = random.Below(20);
    if (choice < 3) history.Commit(key, CommitKind::kPut);
    if (choice >= 3 && choice < 10) history.Commit(key, CommitKind::kDelete);
    if (choice == 10) history.Record(key, random.Below(history.now / 2) * 2 + 3, CommitKind::kRollback);
    if (choice == 11) history.Lock(key);
    if (choice > 11 && choice < 17) history.Unlock(key);
    if (choice >= 17) history.RemoveOldest(key);
  }
  history.Apply();
}

void CheckAtRandom(const State& state, History& history, Random& random, bool nested) {
  const uint64_t age = random.Below(200);
  const uint64_t at = history.now - std::min(history.now - 1, random.Chance(0.7) ? 0 : age);
  const uint64_t low = random.Below(kRandomKeys / 2);
  const uint64_t high = low + 1 + random.Below(kRandomKeys);
  const bool reverse = random.Chance(0.4);
  Pairs expected;
  for (uint64_t key = low; key < high; ++key) {
    const std::optional<Bytes> value = state.Expected(KeyOf(key), at);
    if (value) expected.emplace_back(KeyOf(key), *value);
    if (!random.Chance(0.1)) continue;
    const Result<std::optional<SeenRow>> row = ReadRow(state.snapshot, {.at = Timestamp(at)}, KeyOf(key));
    REQUIRE(row.ok());
    REQUIRE((*row ? std::optional(Shown(**row)) : std::nullopt) == value);
  }
  if (reverse) std::ranges::reverse(expected);
  const MvccScan::Options options{
      .begin = KeyOf(low), .end = high > kRandomKeys ? "" : KeyOf(high), .reverse = reverse};
  REQUIRE(ReadRange(state.snapshot, at, options, SIZE_MAX, [&] {
            if (nested || !random.Chance(0.1)) return;
            ChangeAtRandom(history, random);
            CheckAtRandom({history.Snapshot(), history.versions, history.locks}, history, random, true);
          }) == expected);
}

/// Replaces all rows by those of an earlier state, as a Raft snapshot may.
void Import(Engine& engine, std::unique_ptr<EngineSnapshot> source) {
  const std::vector<KeyRange> ranges = {{.family = ColumnFamily::kLock}, {.family = ColumnFamily::kWrite}};
  RangeExport chunks(std::move(source), ranges);
  Result<std::unique_ptr<RangeImport>> import = engine.BeginImport("import", ranges);
  REQUIRE(import.ok());
  while (!(*import)->complete()) REQUIRE((*import)->AddChunk(**chunks.NextChunk()).ok());
  REQUIRE((*import)->Finish(WriteBatch()).ok());
}

TEST_CASE("Read caches: old and new states read the same as without them, while rows change") {
  int jumps = 0;
  int cached = 0;
  for (uint64_t seed = 0; seed < 30; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    EngineOptions options = testing::SmallEngineOptions(random.Split("options"));
    if (seed % 2 == 0) options.block_cache_bytes = 8 << 20;
    testing::SimHarness harness(random.Split("harness"), options);
    if (seed % 3 != 0) harness.probes().bent_sites = {"storage.scan.short_gaps", "storage.read_caches.audit"};
    harness.Run([&](Runtime& runtime, Engine& engine) {
      History history(runtime, engine);
      history.has_long_values = seed % 4 < 2;
      std::deque<State> states;
      std::unique_ptr<EngineSnapshot> early;
      std::pair<History::Versions, std::set<Bytes>> early_rows;
      for (int round = 0; round < 400; ++round) {
        ChangeAtRandom(history, random);
        if (round == 100) early = engine.TakeSnapshot();
        if (round == 100) early_rows = {history.versions, history.locks};
        if (round == 300) Import(engine, std::move(early));
        if (round == 300) std::tie(history.versions, history.locks) = early_rows;
        states.push_back({history.Snapshot(), history.versions, history.locks});
        if (states.size() > 8) states.pop_front();
        CheckAtRandom(states[random.Below(states.size())], history, random, false);
        CheckAtRandom(states.back(), history, random, false);
      }
    });
    jumps += harness.probes().hits["storage.scan.gap_jumped"];
    cached += harness.probes().hits["storage.newest_version.cached"];
  }
  CHECK(jumps > 1000);
  CHECK(cached > 1000);
}

/// The steps of `read` after `write` with 1,000 keys, and with ten times as many. The first read may pass what the
/// writes have left; the second is counted.
void CheckStepsDoNotGrow(const std::function<void(History&, uint64_t)>& write,
                         const std::function<void(const RegionSnapshot&, uint64_t)>& read) {
  std::vector<uint64_t> steps;
  for (const uint64_t keys : {1000, 10000}) {
    testing::SimHarness(Random(1), EngineOptions()).Run([&](Runtime& runtime, Engine& engine) {
      History history(runtime, engine);
      write(history, keys);
      history.Apply();
      const auto read_now = [&](const RegionSnapshot& snapshot) { read(snapshot, history.now); };
      history.StepsOf(read_now);
      // A transaction in between must not bring the cost back.
      history.Lock(keys / 2);
      history.Apply();
      history.Unlock(keys / 2);
      history.Commit(keys / 2, CommitKind::kDelete);
      history.Apply();
      steps.push_back(history.StepsOf(read_now));
    });
  }
  CHECK(steps[0] < 200);
  CHECK(steps[1] <= steps[0]);
}

void CommitInTwoPhases(History& history, uint64_t keys, CommitKind kind) {
  for (uint64_t key = 0; key < keys; ++key) history.Lock(key);
  for (uint64_t key = 0; key < keys; ++key) {
    history.Unlock(key);
    history.Commit(key, kind);
  }
}

TEST_CASE("Read caches: a page costs the same however many locks have come and gone behind it") {
  for (const bool reverse : {false, true}) {
    CheckStepsDoNotGrow([](History& history, uint64_t keys) { CommitInTwoPhases(history, keys, CommitKind::kPut); },
                        [reverse](const RegionSnapshot& snapshot, uint64_t at) {
                          CHECK(ReadRange(snapshot, at, {.reverse = reverse}, 10).size() == 10);
                        });
  }
}

TEST_CASE("Read caches: deleted keys cost nothing, before and after they are collected") {
  for (const bool reverse : {false, true}) {
    for (const bool collected : {false, true}) {
      const auto write = [collected](History& history, uint64_t keys) {
        CommitInTwoPhases(history, keys, CommitKind::kPut);
        CommitInTwoPhases(history, keys, CommitKind::kDelete);
        for (uint64_t key = 0; collected && key < 2 * keys; ++key) history.RemoveOldest(key / 2);
        history.Commit(keys / 4, CommitKind::kPut);
      };
      CheckStepsDoNotGrow(write, [reverse](const RegionSnapshot& snapshot, uint64_t at) {
        CHECK(ReadRange(snapshot, at, {.reverse = reverse}, 10).size() == 1);
      });
    }
  }
}

TEST_CASE("Read caches: a page of known size reads no further ahead") {
  testing::SimHarness(Random(1), EngineOptions()).Run([](Runtime& runtime, Engine& engine) {
    History history(runtime, engine);
    for (uint64_t key = 0; key < 2000; ++key) history.Commit(key, CommitKind::kPut);
    history.Apply();
    for (const uint32_t page : {1, 100, 256, 1000}) {
      const uint64_t steps = history.StepsOf([&](const RegionSnapshot& snapshot) {
        CHECK(ReadRange(snapshot, history.now, {.rows_expected = page}, page).size() == page);
      });
      CHECK(steps <= page + 10);
    }
  });
}

TEST_CASE("Read caches: a key that was read before takes no step, however often it is written") {
  testing::SimHarness(Random(1), EngineOptions()).Run([](Runtime& runtime, Engine& engine) {
    History history(runtime, engine);
    const auto read = [&](const RegionSnapshot& snapshot) {
      CHECK((*ReadRow(snapshot, {.at = kNewest}, KeyOf(1)))->value == std::to_string(history.now));
    };
    for (int round = 0; round < 100; ++round) {
      history.Commit(1, CommitKind::kPut);
      history.Apply();
      CHECK(history.StepsOf(read) == (round < 2 ? 2 - round : 0));
    }
  });
}

}  // namespace
}  // namespace orrery::txn
