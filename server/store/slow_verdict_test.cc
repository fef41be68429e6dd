#include "server/store/slow_verdict.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

using clusterpb::Fitness;

Fitness Measured(uint64_t round_trip_ms, uint64_t sync_ms, Fitness::Slowness slowness = Fitness::NOT_SLOW) {
  Fitness fitness;
  fitness.set_round_trip_us(round_trip_ms * 1000);
  fitness.set_sync_us(sync_ms * 1000);
  fitness.set_slowness(slowness);
  return fitness;
}

/// After how many looks, a second apart, the verdict changes; 0 if it does not within an hour.
int UpdatesUntilChange(SlowVerdict& verdict, const Fitness& own, const Fitness& second, const Fitness& third) {
  const Fitness::Slowness before = verdict.slowness();
  for (int updates = 1; updates <= 3600; ++updates) {
    verdict.Update(seconds(1), own, {&second, &third});
    if (verdict.slowness() != before) return updates;
  }
  return 0;
}

TEST_CASE("SlowVerdict: a store is slow beyond twice the others' time plus the margin") {
  const Fitness usual = Measured(10, 5);
  SlowVerdict verdict(milliseconds(25));
  CHECK(UpdatesUntilChange(verdict, Measured(45, 35), usual, usual) == 0);
  CHECK(UpdatesUntilChange(verdict, Measured(500, 500), usual, Measured(400, 400)) == 0);
  CHECK(UpdatesUntilChange(verdict, Measured(10, 500), Measured(10, 0), Measured(10, 0)) == 0);
  CHECK(UpdatesUntilChange(verdict, Measured(10, 36), usual, usual) == 8);
  CHECK(verdict.slowness() == Fitness::DISK);
  verdict = SlowVerdict(milliseconds(25));
  CHECK(UpdatesUntilChange(verdict, Measured(46, 500), usual, usual) == 8);
  CHECK(verdict.slowness() == Fitness::NETWORK_OR_CPU);
  verdict = SlowVerdict(Duration::zero());
  CHECK(UpdatesUntilChange(verdict, Measured(500, 500), usual, usual) == 0);
}

TEST_CASE("SlowVerdict: each relapse doubles the wait, until the store has long been well") {
  const Fitness usual = Measured(1, 1);
  SlowVerdict verdict(milliseconds(25));
  for (const int wait : {30, 60, 120, 240, 480, 600, 600}) {
    REQUIRE(UpdatesUntilChange(verdict, Measured(500, 1), usual, usual) == 8);
    CHECK(UpdatesUntilChange(verdict, usual, usual, usual) == wait);
  }
  CHECK(UpdatesUntilChange(verdict, usual, usual, usual) == 0);
  REQUIRE(UpdatesUntilChange(verdict, Measured(500, 1), usual, usual) == 8);
  CHECK(UpdatesUntilChange(verdict, usual, usual, usual) == 30);
}

TEST_CASE("SlowVerdict: a second store of three is never slow") {
  SlowVerdict verdict(milliseconds(25));
  CHECK(UpdatesUntilChange(verdict, Measured(500, 1), Measured(1, 1), Measured(1, 1, Fitness::DISK)) == 0);
}

TEST_CASE("SlowVerdict: a store that has long recovered makes room for one that is slow now") {
  const Fitness usual = Measured(1, 1);
  SlowVerdict former(milliseconds(25));
  for (const int updates : {8, 30, 8, 60, 8}) {
    REQUIRE(UpdatesUntilChange(former, updates == 8 ? Measured(500, 1) : usual, usual, usual) == updates);
  }
  SlowVerdict next(milliseconds(25));
  CHECK_FALSE(next.is_next());
  UpdatesUntilChange(next, Measured(500, 1), usual, Measured(1, 1, Fitness::DISK));
  Fitness waiting = Measured(500, 1);
  waiting.set_slow_next(next.is_next());
  CHECK(UpdatesUntilChange(former, usual, usual, waiting) == 30);
}

TEST_CASE("SlowVerdict: a starved loop is slow although all round trips are long, and a dip does not hide it") {
  clusterpb::Fitness stalled;
  stalled.set_round_trip_us(2'000'000);
  SlowVerdict verdict(milliseconds(25));
  for (int update = 1; update <= 12; ++update) {
    CHECK(verdict.slowness() == clusterpb::Fitness::NOT_SLOW);
    verdict.Update(seconds(1), stalled, {&stalled, &stalled}, milliseconds(update % 4 == 0 && update < 12 ? 50 : 51));
  }
  CHECK(verdict.slowness() == clusterpb::Fitness::NETWORK_OR_CPU);
}

}  // namespace
}  // namespace orrery
