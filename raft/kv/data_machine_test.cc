#include "raft/kv/data_machine.h"

#include <doctest/doctest.h>

#include "raft/region/region_keys.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "storage/testing/model_engine.h"

using namespace orrery;

namespace {

constexpr RegionId kRegion{7};

/// One entry of the log: its commands.
using Entry = std::vector<Bytes>;

WriteId Id(uint64_t number, uint64_t lowest = 1, uint64_t opened_ms = 0) {
  return {.session = {.opened_ms = opened_ms, .random = 5}, .number = number, .lowest_unanswered = lowest};
}

/// A machine and the engine that its batches go to.
struct Replica {
  NoProbes probes;
  testing::ModelEngine engine;
  std::unique_ptr<DataMachine> machine = std::make_unique<DataMachine>(kRegion, probes);
  LogIndex applied;

  /// Applies entries as one batch; returns the outcome of each command.
  std::vector<StatusCode> Apply(std::span<const Entry> entries) {
    WriteBatch batch;
    std::vector<StatusCode> outcomes;
    for (const Entry& entry : entries) {
      ++applied;
      for (const Bytes& command : entry) {
        const Result<ApplyOutcome> outcome = machine->Apply({.index = applied, .term = Term(1)}, command, batch);
        REQUIRE(outcome.ok());
        CHECK(outcome.value().index == applied);
        outcomes.push_back(outcome.value().code);
      }
    }
    machine->FinishBatch(applied, batch);
    REQUIRE(engine.Apply(batch).ok());
    return outcomes;
  }
  std::vector<StatusCode> Apply(const Entry& entry) { return Apply(std::span(&entry, 1)); }

  void Restart() {
    machine = std::make_unique<DataMachine>(kRegion, probes);
    REQUIRE(machine->Load(engine).ok());
  }
  Bytes Replicated() const {
    Bytes bytes;
    machine->AppendReplicated(bytes);
    return bytes;
  }
  std::map<Bytes, Bytes>& data() { return engine.families()[static_cast<size_t>(ColumnFamily::kData)]; }
};

Bytes Put(const WriteId& id, Bytes key, Bytes value) {
  return EncodeWrite(id, std::vector<RowChange>{{.key = std::move(key), .value = std::move(value)}});
}

/// Any log that leaders could have written, and some that they could not.
std::vector<Entry> RandomLog(Random random, size_t entries) {
  std::vector<Entry> log(entries);
  for (size_t i = 0; i < entries; ++i) {
    const uint64_t now = i * 5000;
    for (uint64_t count = 1 + random.Skewed(20); count > 0; --count) {
      if (random.Chance(0.02)) {
        log[i].push_back(EncodeClock(now));
        log[i].push_back(EncodeGarbage({.safe = Timestamp(random.Below(1000) + 10), .removed = Timestamp(i % 10)}));
        continue;
      }
      const uint64_t lowest = 1 + i / 10;
      const uint64_t age = std::min(now, random.Skewed(20) * 60'000);
      WriteId id = Id(lowest + random.Below(12), lowest, now - age);
      id.session.random = random.Below(3);
      if (random.Chance(0.2)) {
        log[i].push_back(EncodeFailedComparison(id));
        continue;
      }
      std::vector<RowChange> rows(1 + random.Skewed(4));
      for (RowChange& row : rows) {
        row.key = "key" + std::to_string(random.Below(50));
        if (random.Chance(0.7)) row.value = "value" + std::to_string(random.Below(1000));
      }
      log[i].push_back(EncodeWrite(random.Chance(0.2) ? WriteId() : id, rows));
    }
  }
  return log;
}

}  // namespace

TEST_CASE("Data machine: a write changes its rows, a repeat of it changes nothing") {
  Replica replica;
  CHECK(replica.Apply({Put(Id(1), "a", "1"), Put(Id(2), "b", "2")}) ==
        std::vector<StatusCode>{StatusCode::kOk, StatusCode::kOk});
  replica.Apply({EncodeWrite(Id(3), std::vector<RowChange>{{.key = "a"}, {.key = "c", .value = "3"}})});
  CHECK(replica.Apply({Put(Id(1), "a", "1")}) == std::vector<StatusCode>{StatusCode::kAlreadyExists});
  CHECK(replica.data() == std::map<Bytes, Bytes>{{"b", "2"}, {"c", "3"}});
}

TEST_CASE("Data machine: a failed comparison closes its number") {
  Replica replica;
  CHECK(replica.Apply({EncodeFailedComparison(Id(1))}) == std::vector<StatusCode>{StatusCode::kOk});
  CHECK(replica.Apply({Put(Id(1), "a", "1")}) == std::vector<StatusCode>{StatusCode::kAlreadyExists});
  CHECK(replica.data().empty());
}

TEST_CASE("Data machine: writes of forgotten sessions have no effect, those without a name always have one") {
  Replica replica;
  replica.Apply({Put(Id(1), "a", "1"), EncodeClock(WriteMemory::kPatienceMs + 1)});
  CHECK(replica.Apply({Put(Id(1), "a", "2")}) == std::vector<StatusCode>{StatusCode::kUnknownOutcome});
  CHECK(replica.Apply({Put(WriteId(), "b", "1"), Put(WriteId(), "b", "2")}).back() == StatusCode::kOk);
  CHECK(replica.data() == std::map<Bytes, Bytes>{{"a", "1"}, {"b", "2"}});
}

TEST_CASE("Data machine: a batch writes each row once, in order of key") {
  Replica replica;
  WriteBatch batch;
  const std::vector<Bytes> commands = {Put(WriteId(), "b", "1"), Put(WriteId(), "a", "2"), Put(WriteId(), "b", "3")};
  uint64_t index = 0;
  for (const Bytes& command : commands) {
    REQUIRE(replica.machine->Apply({.index = LogIndex(++index)}, command, batch).ok());
  }
  replica.machine->FinishBatch(LogIndex(index), batch);
  std::vector<Bytes> written;
  batch.ForEach([&](const WriteBatch::Change& change) { written.push_back(Bytes(change.key) + Bytes(change.value)); });
  CHECK(written == std::vector<Bytes>{"a2", "b3"});
}

// Stored by every replica: a difference here needs a new version number, not a new expectation.
TEST_CASE("Data machine: golden rows") {
  Replica replica;
  replica.Apply({EncodeClock(300), Put(Id(2), "a", "1"), EncodeFailedComparison(Id(3))});
  auto& meta = replica.engine.families()[static_cast<size_t>(ColumnFamily::kMeta)];
  REQUIRE(meta.size() == 1);
  CHECK(meta.begin()->first == MachineKey(kRegion, Bytes("j\0\0\0\0\0\0\0\0", 9)));
  CHECK(meta.begin()->second == Bytes("\x01\x01\xac\x02\x02\x00\x05\0\0\0\0\0\0\0\x02\x01\x83\x03\x02", 19));
  WriteBatch batch;
  const std::unique_ptr<StateMachine> child = replica.machine->Split({.id = RegionId(8)}, batch);
  REQUIRE(replica.engine.Apply(batch).ok());
  CHECK(meta[MachineKey(RegionId(8), "t")] == Bytes("\x01\x00\xac\x02\x01\x00\x05\0\0\0\0\0\0\0\x01\x02\x02\x03", 18));
}

TEST_CASE("Data machine: the same log gives the same rows and memory, however it is cut and wherever it restarts") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const std::vector<Entry> log = RandomLog(random.Split("log"), 400);
    Replica one_by_one;
    for (const Entry& entry : log) one_by_one.Apply(entry);
    Replica cut;
    for (size_t from = 0; from < log.size();) {
      const size_t count = std::min(log.size() - from, size_t{1} + random.Skewed(100));
      cut.Apply(std::span(log).subspan(from, count));
      from += count;
      if (random.Chance(0.2)) cut.Restart();
    }
    CHECK(cut.Replicated() == one_by_one.Replicated());
    CHECK(cut.machine->memory().sessions() > 1);
    for (Replica* replica : {&cut, &one_by_one}) {
      const Bytes before = replica->Replicated();
      replica->Restart();
      CHECK(replica->Replicated() == before);
      // The memory is stored in a row for each batch.
      std::erase_if(replica->engine.families()[static_cast<size_t>(ColumnFamily::kMeta)], [](const auto& row) {
        return row.first.starts_with(MachineKey(kRegion, "j")) || row.first == MachineKey(kRegion, "t");
      });
    }
    CHECK(cut.engine.families() == one_by_one.engine.families());
  }
}

TEST_CASE("Data machine: a split copies memory, clock and garbage points, and both halves go on by themselves") {
  Replica parent;
  const GarbagePoints garbage{.safe = Timestamp(9), .removed = Timestamp(4)};
  parent.Apply({EncodeClock(20 * 60'000), Put(Id(1, 1, 15 * 60'000), "a", "1"), EncodeGarbage(garbage)});
  parent.Apply({EncodeGarbage({.safe = Timestamp(5), .removed = Timestamp(3)})});
  WriteBatch batch;
  const std::unique_ptr<StateMachine> child = parent.machine->Split({.id = RegionId(8)}, batch);
  REQUIRE(parent.engine.Apply(batch).ok());
  Bytes replicated;
  child->AppendReplicated(replicated);
  CHECK(replicated == parent.Replicated());

  DataMachine loaded(RegionId(8), parent.probes);
  REQUIRE(loaded.Load(parent.engine).ok());
  CHECK(loaded.memory().clock_ms() == 20 * 60'000);
  CHECK(loaded.garbage() == garbage);
  CHECK(loaded.memory().Judge(Id(1, 1, 15 * 60'000)) == WriteMemory::Verdict::kTookEffect);
  CHECK(loaded.memory().Judge(Id(1, 1, 5 * 60'000)) == WriteMemory::Verdict::kSessionForgotten);
  parent.Apply({Put(Id(2, 1, 15 * 60'000), "a", "2")});
  CHECK(loaded.memory().Judge(Id(2, 1, 15 * 60'000)) == WriteMemory::Verdict::kNew);
}

TEST_CASE("Data machine: closed keys stay closed when a region that never had a fence absorbs them") {
  Replica source;
  source.Apply(Entry{EncodeFenceChange({.job = 1, .ranges = {{.begin = "a", .end = "c"}}})});
  Replica target;
  WriteBatch batch;
  target.machine->Absorb(*source.machine, ++target.applied, 2, batch);
  REQUIRE(target.engine.Apply(batch).ok());
  target.Restart();
  REQUIRE(target.machine->fences() != nullptr);
  CHECK(target.machine->fences()->CheckOpen("b").code() == StatusCode::kBusy);
  CHECK(target.machine->fences()->CheckOpen("c").ok());
}

TEST_CASE("Data machine: a dropped keyspace loses its rows and takes no later ones, however the log is cut") {
  const auto put = [](uint32_t keyspace, ByteView key) {
    return Put(WriteId(), RowKey(KeyMode::kRaw, Keyspace{keyspace}, key), "v");
  };
  const std::vector<Entry> log = {
      {put(2, "earlier"), put(3, "kept")},
      {put(2, "before"), EncodeFenceChange(DeletionFence(Keyspace{2}, FencePhase::kDropped))},
      {put(2, "late")}};
  for (size_t cut = 1; cut < log.size(); ++cut) {
    Replica replica;
    replica.Apply(std::span(log).first(cut));
    replica.Restart();
    replica.Apply(std::span(log).subspan(cut));
    REQUIRE(replica.data().size() == 1);
    CHECK(KeyspaceOfRow(replica.data().begin()->first).id == 3);
  }
}

TEST_CASE("Data machine: bytes that are no command, and damaged rows, are corruption") {
  Replica replica;
  WriteBatch batch;
  CHECK(replica.machine->Apply({.index = LogIndex(1)}, "\x01\x09", batch).code() == StatusCode::kCorruption);
  replica.machine->FinishBatch(LogIndex(1), batch);
  replica.Apply({Put(Id(1), "a", "1")});
  auto& meta = replica.engine.families()[static_cast<size_t>(ColumnFamily::kMeta)];
  meta.begin()->second.pop_back();
  CHECK(DataMachine(kRegion, replica.probes).Load(replica.engine).code() == StatusCode::kCorruption);
}
