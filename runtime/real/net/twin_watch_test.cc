#include "runtime/real/net/twin_watch.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

constexpr Instant kStart = Instant::FromNanos(1'000'000'000'000);

/// Two processes call in turn until that is noticed.
std::optional<std::string> TakeTurns(TwinWatch& watch) {
  for (int turn = 0; turn < 6; ++turn) {
    const bool first = turn % 2 == 0;
    const auto told = watch.Greeted(first ? 1 : 2, first ? "home" : "away", kStart);
    if (told) return told;
  }
  return std::nullopt;
}

TEST_CASE("TwinWatch: restarts are no twins, also if a dead process is heard late") {
  TwinWatch watch;
  for (uint64_t boot = 1; boot <= 10; ++boot) CHECK_FALSE(watch.Greeted(boot, "a", kStart));
  CHECK_FALSE(watch.Greeted(9, "a", kStart));
  CHECK_FALSE(watch.Greeted(10, "a", kStart));
  CHECK_FALSE(watch.Knows(11));
}

TEST_CASE("TwinWatch: two that take turns are reported") {
  TwinWatch watch;
  CHECK(TakeTurns(watch) == "home and away");
  CHECK(watch.Knows(1));
  CHECK(watch.Knows(2));
}

TEST_CASE("TwinWatch: a refused process is reported once while it keeps calling") {
  TwinWatch watch;
  CHECK_FALSE(watch.Greeted(1, "home", kStart));
  CHECK(watch.Refused("away", kStart) == "home and away");
  CHECK_FALSE(watch.Refused("away", kStart + seconds(9)));
  CHECK_FALSE(watch.Refused("away", kStart + seconds(18)));
  CHECK(watch.Refused("away", kStart + seconds(40)));
}

}  // namespace
}  // namespace orrery
