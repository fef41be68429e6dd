#include "raft/kv/write_memory.h"

#include <doctest/doctest.h>

#include <set>

#include "runtime/base/random.h"

using namespace orrery;

namespace {

using Verdict = WriteMemory::Verdict;

constexpr uint64_t kMinute = 60 * 1000;

WriteId Id(uint64_t opened_ms, uint64_t number, uint64_t lowest = 1) {
  return {.session = {.opened_ms = opened_ms, .random = 9}, .number = number, .lowest_unanswered = lowest};
}

Bytes Encoded(const WriteMemory& memory) {
  Bytes bytes;
  Encoder encoder(bytes);
  memory.EncodeTo(encoder);
  return bytes;
}

Status Decode(ByteView bytes, WriteMemory& memory) {
  Decoder decoder(bytes);
  return memory.DecodeFrom(decoder);
}

}  // namespace

TEST_CASE("Write memory: a repeat is known by what its first copy did") {
  WriteMemory memory;
  CHECK(memory.Judge(Id(0, 1)) == Verdict::kNew);
  CHECK(memory.Admit(Id(0, 1), false) == Verdict::kNew);
  CHECK(memory.Admit(Id(0, 2), true) == Verdict::kNew);
  CHECK(memory.Admit(Id(0, 1), false) == Verdict::kTookEffect);
  CHECK(memory.Admit(Id(0, 2), false) == Verdict::kComparisonFailed);
  CHECK(memory.Judge(Id(0, 3)) == Verdict::kNew);
  CHECK(memory.Judge(Id(1, 1)) == Verdict::kNew);  // Of another session.
}

TEST_CASE("Write memory: below the lowest unanswered number nothing takes effect, known or not") {
  WriteMemory memory;
  memory.Admit(Id(0, 1), false);
  memory.Admit(Id(0, 6, 5), false);
  CHECK(memory.Judge(Id(0, 1)) == Verdict::kNumberForgotten);
  CHECK(memory.Admit(Id(0, 4), false) == Verdict::kNumberForgotten);
  CHECK(memory.Judge(Id(0, 5)) == Verdict::kNew);
  CHECK(memory.Judge(Id(0, 6)) == Verdict::kTookEffect);
}

TEST_CASE("Write memory: sessions over ten minutes behind the clock are forgotten and refused") {
  WriteMemory memory;
  memory.Admit(Id(5 * kMinute, 1), false);
  CHECK(memory.MoveClock(15 * kMinute));
  CHECK(memory.Judge(Id(5 * kMinute, 1)) == Verdict::kTookEffect);
  CHECK(memory.MoveClock(15 * kMinute + 1));
  CHECK(memory.sessions() == 0);
  CHECK(memory.Admit(Id(5 * kMinute, 1), false) == Verdict::kSessionForgotten);
  CHECK(memory.Judge(Id(5 * kMinute, 2)) == Verdict::kSessionForgotten);
  CHECK(!memory.MoveClock(15 * kMinute));
  CHECK(memory.clock_ms() == 15 * kMinute + 1);
}

TEST_CASE("Write memory: after a merge, a session's writes to both regions are known") {
  WriteMemory source;
  source.Admit(Id(0, 1), false);
  source.Admit(Id(0, 3), true);
  WriteMemory target;
  target.Admit(Id(0, 2), false);
  target.Absorb(source);
  CHECK(target.Judge(Id(0, 1)) == Verdict::kTookEffect);
  CHECK(target.Judge(Id(0, 2)) == Verdict::kTookEffect);
  CHECK(target.Judge(Id(0, 3)) == Verdict::kComparisonFailed);
  CHECK(target.Judge(Id(0, 4)) == Verdict::kNew);
}

TEST_CASE("Write memory: what was taken back may take effect") {
  WriteMemory memory;
  memory.Admit(Id(0, 3), false);
  memory.TakeBack(Id(0, 3));
  memory.TakeBack(Id(0, 4));
  CHECK(memory.Admit(Id(0, 3), false) == Verdict::kNew);
}

TEST_CASE("Write memory: too many sessions are refused, those that are known go on") {
  WriteMemory memory;
  for (uint64_t i = 0; i < WriteMemory::kSessionsMax; ++i) memory.Admit(Id(i, 1), false);
  CHECK(memory.Judge(Id(WriteMemory::kSessionsMax, 1)) == Verdict::kTooManySessions);
  CHECK(memory.Admit(Id(WriteMemory::kSessionsMax, 1), false) == Verdict::kTooManySessions);
  CHECK(memory.Admit(Id(7, 2), false) == Verdict::kNew);
}

TEST_CASE("Write memory: against every write ever made, and rebuilt from its journals") {
  Random random(3);
  WriteMemory memory;
  WriteMemory rebuilt;
  WriteJournal journal;
  std::set<std::pair<uint64_t, uint64_t>> effects;
  uint64_t repeats = 0;
  for (uint64_t step = 1; step < 20000; ++step) {
    const uint64_t now = step * 200;  // A session is opened each minute and patience lasts for ten of them.
    if (random.Chance(0.01) && memory.MoveClock(now)) journal.AddClock(now);
    const uint64_t session = (now / kMinute - std::min(now / kMinute, random.Skewed(14))) * kMinute;
    const uint64_t lowest = 1 + (now - session) / 2000;
    const WriteId id = Id(session, lowest + random.Below(20), lowest);
    const bool failed = random.Chance(0.2);
    const Verdict verdict = memory.Judge(id);
    CHECK(memory.Admit(id, failed) == verdict);
    if (verdict == Verdict::kNew) {
      journal.AddWrite(id, failed);
      CHECK(effects.emplace(session, id.number).second);
    }
    repeats += verdict == Verdict::kTookEffect ? 1 : 0;
    if (random.Chance(0.1)) {
      REQUIRE(WriteJournal::Replay(journal.bytes(), rebuilt).ok());
      journal.Clear();
      REQUIRE(Encoded(rebuilt) == Encoded(memory));
    }
    if (random.Chance(0.01)) {
      WriteMemory loaded;
      REQUIRE(Decode(Encoded(rebuilt), loaded).ok());
      rebuilt = loaded;
    }
  }
  CHECK(repeats > 1000);
  CHECK(memory.sessions() <= 12);
}

TEST_CASE("Write memory: damaged encodings are refused") {
  WriteMemory memory;
  memory.MoveClock(15 * kMinute);
  memory.Admit(Id(14 * kMinute, 1), false);
  memory.Admit(Id(14 * kMinute, 2), true);
  const Bytes bytes = Encoded(memory);
  WriteMemory loaded;
  for (size_t size = 0; size < bytes.size(); ++size) {
    CHECK(Decode(ByteView(bytes).substr(0, size), loaded).code() == StatusCode::kCorruption);
  }
  CHECK(Decode(bytes + "x", loaded).code() == StatusCode::kCorruption);

  WriteJournal journal;
  journal.AddWrite(Id(14 * kMinute, 3), false);
  const Bytes twice = journal.bytes() + journal.bytes();
  CHECK(WriteJournal::Replay(twice, memory).code() == StatusCode::kCorruption);
  CHECK(WriteJournal::Replay("\x09", memory).code() == StatusCode::kCorruption);
}
