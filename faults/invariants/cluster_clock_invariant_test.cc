#include "faults/invariants/cluster_clock_invariant.h"

#include <doctest/doctest.h>

#include <vector>

namespace orrery::faults {
namespace {

TEST_CASE("ClusterClockInvariant: the time may run ahead only by the drift that was injected") {
  ClusterClockInvariant invariant(3, WallTime{Duration(seconds(1000)).count()});
  const auto look = [&](uint64_t time_s, Duration now) { return invariant.Look(std::vector{time_s * 1000}, now); };
  CHECK(look(1000, Duration(0)).empty());
  CHECK_FALSE(look(1110, seconds(100)).empty());
  FaultEntry drift;
  drift.kind = FaultKind::kClockDrift;
  drift.amount = 50'000'000;
  invariant.OnFault(drift);
  CHECK(look(1110, seconds(100)).empty());
}

TEST_CASE("ClusterClockInvariant: the time is compared with the true time, whatever the stores knew at first") {
  const auto holds = [](uint64_t first_s, uint64_t later_s) {
    ClusterClockInvariant invariant(3, WallTime{Duration(seconds(1000)).count()});
    return invariant.Look(std::vector{first_s * 1000}, seconds(20)).empty() &&
           invariant.Look(std::vector{later_s * 1000}, seconds(100)).empty();
  };
  CHECK(holds(1002, 1100));        // It catches up.
  CHECK_FALSE(holds(1002, 1107));  // It overshoots.
  CHECK_FALSE(holds(1030, 1110));  // It is ahead from the beginning.
}

}  // namespace
}  // namespace orrery::faults
