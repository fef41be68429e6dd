#include "runtime/base/tunable_duration.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("TunableDuration: it is short only while an override exists, and never longer than usual") {
  struct Shortest final : DurationOverride {
    Duration DurationAt(const char* /*site*/, Duration /*usual*/, Duration shortest) override { return shortest; }
  };
  constexpr TunableDuration kTimeout("timeout.test", seconds(5), milliseconds(10));
  CHECK(kTimeout.Get() == seconds(5));
  {
    Shortest shortest;
    CHECK(kTimeout.Get() == milliseconds(10));
    CHECK(TunableDuration("timeout.test", milliseconds(3), milliseconds(10)).Get() == milliseconds(3));
  }
  CHECK(kTimeout.Get() == seconds(5));
}

}  // namespace
}  // namespace orrery
