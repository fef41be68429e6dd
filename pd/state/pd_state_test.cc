#include "pd/state/pd_state.h"

#include <doctest/doctest.h>

#include "pd/state/pd_machine.h"
#include "runtime/base/random.h"
#include "storage/testing/model_engine.h"

using namespace orrery;

namespace {

constexpr auto Ignore = [](ByteView, std::optional<ByteView>) {};

Bytes Replicated(const PdMachine& machine) {
  Bytes bytes;
  machine.AppendReplicated(bytes);
  return bytes;
}

/// Whatever a leader might propose, sensible or not.
PdCommand AnyCommand(Random& random, const PdState& state) {
  const uint64_t kind = random.Below(8);
  const uint64_t number = random.Below(50);
  if (kind == 0) return {.records = {IdsBelow{kFirstFreeId + number}}};
  if (kind == 1) return {.records = {TimestampsBelow{number}}};
  if (kind <= 3) {
    const uint64_t begin = random.Below(20);
    const uint64_t end = begin + 1 + random.Below(5);
    return {.records = {Region{.id = RegionId(2 + random.Below(9)),
                               .epoch = {.version = number / 10 + 1, .conf_version = 1},
                               .begin = Bytes(1, static_cast<char>('a' + begin)),
                               .end = Bytes(1, static_cast<char>('a' + end))}}};
  }
  PdCommand command{.decided_on = random.Chance(0.8) ? state.decided_at() : LogIndex(number)};
  const StoreId store(1 + number % 5);
  const std::string service = "service " + std::to_string(number % 3);
  if (kind == 4) command.records.push_back(StoreRecord{.life = {store, Incarnation(number + 1)}, .address = "a"});
  if (kind == 5) command.records.push_back(ServiceSafePoint{.service = service, .expires_ms = random.Below(2)});
  if (kind == 6) command.records.push_back(GcSafePoint{Timestamp(number)});
  if (kind == 7) command.records.push_back(PdConfig{.moves_per_store = static_cast<uint32_t>(number) + 1});
  return command;
}

}  // namespace

TEST_CASE("PD state: limits never go down") {
  PdState state;
  CHECK(state.Apply(LogIndex(1), {.records = {IdsBelow{3000}, TimestampsBelow{50}}}, Ignore) == StatusCode::kOk);
  CHECK(state.Apply(LogIndex(2), {.records = {IdsBelow{2000}, TimestampsBelow{40}}}, Ignore) == StatusCode::kOk);
  CHECK(state.ids_below() == 3000);
  CHECK(state.timestamps_below_ms() == 50);
}

TEST_CASE("PD state: of two decisions about one state only the first takes effect") {
  PdState state;
  const PdCommand first{.decided_on = state.decided_at(), .records = {PdConfig{.moves_per_store = 7}}};
  const PdCommand second{.decided_on = state.decided_at(), .records = {PdConfig{.moves_per_store = 8}}};
  CHECK(state.Apply(LogIndex(5), first, Ignore) == StatusCode::kOk);
  CHECK(state.Apply(LogIndex(5), second, Ignore) == StatusCode::kConflict);  // In the same entry.
  CHECK(state.Apply(LogIndex(6), second, Ignore) == StatusCode::kConflict);
  CHECK(state.config().moves_per_store == 7);
  // What only grows disturbs no decision.
  state.Apply(LogIndex(7), {.records = {IdsBelow{3000}}}, Ignore);
  CHECK(state.decided_at() == LogIndex(5));
}

TEST_CASE("PD machine: the same log gives the same state and rows, however it is cut, and goes on after any restart") {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    PdMachine one;
    PdMachine other;
    testing::ModelEngine engine;
    testing::ModelEngine other_engine;
    WriteBatch batch;
    for (uint64_t index = 1; index < 120; ++index) {
      const Bytes command = EncodePdCommand(AnyCommand(random, one.state()));
      const LogPosition at{.index = LogIndex(index), .term = Term(1)};
      WriteBatch alone;
      const Result<ApplyOutcome> outcome = one.Apply(at, command, alone);
      one.FinishBatch(at.index, alone);
      REQUIRE(engine.Apply(alone).ok());
      CHECK(outcome.value() == other.Apply(at, command, batch).value());
      if (!random.Chance(0.2)) continue;
      other.FinishBatch(at.index, batch);
      REQUIRE(other_engine.Apply(batch).ok());
      batch.Clear();
      CHECK(engine.families() == other_engine.families());
      PdMachine restarted;
      REQUIRE(restarted.Load(other_engine).ok());
      CHECK(Replicated(restarted) == Replicated(one));
      if (random.Chance(0.5)) other = restarted;
    }
    CHECK(Replicated(other) == Replicated(one));
  }
}

TEST_CASE("PD machine: rotten rows and commands are refused") {
  PdMachine machine;
  WriteBatch batch;
  CHECK(machine.Apply({.index = LogIndex(1), .term = Term(1)}, "\x01\x00\x05", batch).code() ==
        StatusCode::kCorruption);
  CHECK(batch.empty());
  PdState state;
  CHECK(state.Restore("i", "\x01").code() == StatusCode::kCorruption);
  const Region region{.id = RegionId(2), .epoch = {.version = 1, .conf_version = 1}};
  CHECK(state.Restore(RecordName(region), EncodeRecord(region)).ok());
  const Region overlapping{.id = RegionId(3), .epoch = {.version = 1, .conf_version = 1}, .begin = "a"};
  CHECK(state.Restore(RecordName(overlapping), EncodeRecord(overlapping)).code() == StatusCode::kCorruption);
}
