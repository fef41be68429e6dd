#include "raft/kv/log_end.h"

#include <doctest/doctest.h>

using namespace orrery;

namespace {

using Fate = LogEnd::Fate;
using Verdict = WriteMemory::Verdict;

WriteId Id(uint64_t number) {
  return {.session = {.opened_ms = 1, .random = 1}, .number = number, .lowest_unanswered = 1};
}

PendingWrite Put(uint64_t number, Bytes key, std::optional<Bytes> value) {
  PendingWrite write{.id = number == 0 ? WriteId() : Id(number)};
  write.rows.push_back({.key = std::move(key), .value = std::move(value)});
  return write;
}

struct Fixture {
  WriteMemory applied;
  LogEnd end{applied};

  /// "-": nothing in flight writes to it; "none": it will be gone.
  Bytes Value(ByteView key) {
    const auto value = end.Value(ColumnFamily::kData, key);
    return !value ? "-" : Bytes(value->value_or("none"));
  }
};

}  // namespace

TEST_CASE("Log end: a row has the value of the last write in flight, until that is applied") {
  Fixture f;
  const uint64_t first = f.end.Append(Put(0, "a", "1"));
  CHECK(f.Value("a") == "1");
  const uint64_t second = f.end.Append(Put(0, "a", "2"));
  const uint64_t third = f.end.Append(Put(0, "b", std::nullopt));
  CHECK(f.Value("a") == "2");
  CHECK(f.Value("b") == "none");
  CHECK(f.Value("c") == "-");
  f.end.Take(first, Fate::kApplied);
  CHECK(f.Value("a") == "2");
  f.end.Take(second, Fate::kApplied);
  CHECK(f.Value("a") == "-");
  f.end.Take(third, Fate::kApplied);
  CHECK(f.Value("b") == "-");
  CHECK(f.end.in_flight() == 0);
}

TEST_CASE("Log end: of several changes of a row by one write, the last counts") {
  Fixture f;
  PendingWrite write = Put(0, "a", "1");
  write.rows.push_back({.key = "a", .value = "2"});
  const uint64_t place = f.end.Append(std::move(write));
  CHECK(f.Value("a") == "2");
  f.end.Take(place, Fate::kApplied);
  CHECK(f.Value("a") == "-");
}

TEST_CASE("Log end: a write in flight is known by its name, a refused one is new again") {
  Fixture f;
  const uint64_t first = f.end.Append(Put(1, "a", "1"));
  const uint64_t second = f.end.Append(Put(2, "a", "2"));
  CHECK(f.end.Judge(Id(1)) == Verdict::kTookEffect);
  CHECK(f.end.Judge(Id(3)) == Verdict::kNew);
  REQUIRE(f.end.Find(Id(2)) != nullptr);
  CHECK(f.end.Find(Id(2))->rows.front().value == "2");
  CHECK(f.end.Find(Id(3)) == nullptr);
  f.applied.Admit(Id(1), false);
  f.end.Take(first, Fate::kApplied);
  CHECK(f.end.Judge(Id(1)) == Verdict::kTookEffect);
  CHECK(f.end.Find(Id(1)) == nullptr);
  f.end.Take(second, Fate::kNoEffect);
  CHECK(f.end.Judge(Id(2)) == Verdict::kNew);
  CHECK(f.end.Find(Id(2)) == nullptr);
}

TEST_CASE("Log end: after a refusal nothing is certain until all that was proposed before it is answered") {
  Fixture f;
  const uint64_t first = f.end.Append(Put(0, "a", "1"));
  const uint64_t refused = f.end.Append(Put(0, "a", "2"));
  const uint64_t third = f.end.Append(Put(0, "a", "3"));
  CHECK(f.Value("a") == "3");
  f.end.Take(refused, Fate::kNoEffect);
  CHECK(!f.end.certain());
  f.end.Append(Put(0, "a", "4"));
  f.end.Take(third, Fate::kNoEffect);
  CHECK(!f.end.certain());
  const uint64_t fifth = f.end.Append(Put(0, "b", "5"));
  f.end.Take(first, Fate::kApplied);
  CHECK(!f.end.certain());  // The fourth was in flight when the third was refused.
  f.end.Take(fifth - 1, Fate::kApplied);
  REQUIRE(f.end.certain());
  CHECK(f.Value("a") == "-");
  CHECK(f.Value("b") == "5");
}

TEST_CASE("Log end: the clock is the one in flight, if that is not refused") {
  Fixture f;
  f.applied.MoveClock(100);
  CHECK(f.end.clock_ms() == 100);
  const uint64_t first = f.end.Append({.clock_ms = 200});
  const uint64_t second = f.end.Append({.clock_ms = 300});
  CHECK(f.end.clock_ms() == 300);
  CHECK(f.end.FindClock(250) == f.end.FindClock(300));
  CHECK(f.end.FindClock(200) != f.end.FindClock(300));
  CHECK(f.end.FindClock(301) == nullptr);
  f.end.Take(second, Fate::kNoEffect);
  CHECK(f.end.clock_ms() == 200);
  f.applied.MoveClock(200);
  f.end.Take(first, Fate::kApplied);
  CHECK(f.end.clock_ms() == 200);
}

TEST_CASE("Log end: sessions are judged by the clock in flight") {
  Fixture f;
  f.applied.Admit(Id(1), false);
  CHECK(f.end.Judge(Id(1)) == Verdict::kTookEffect);
  f.end.Append({.clock_ms = WriteMemory::kPatienceMs + 2});
  CHECK(f.end.Judge(Id(1)) == Verdict::kSessionForgotten);
}
