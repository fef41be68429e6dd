#include "server/redis/commands/geo/geometry.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>

#include "runtime/base/random.h"

namespace orrery {
namespace {

/// From -1 to 1, and often at an end.
double DrawSignedShare(Random& random) {
  return std::clamp(static_cast<double>(random.Between(-1'200'000, 1'200'000)) / 1e6, -1.0, 1.0);
}

TEST_CASE("geometry: the ranges of an area are few and hold all its points, also at the poles and the date line") {
  Random random(1);
  int inside = 0;
  for (int round = 0; round < 3000; ++round) {
    const double meters = std::pow(10, 4 + 3.5 * DrawSignedShare(random));
    GeoArea area{
        .center = {GeoPoint::kLongitudeMax * DrawSignedShare(random), GeoPoint::kLatitudeMax * DrawSignedShare(random)},
        .is_box = random.Chance(0.5),
        .half_width = meters,
        .half_height = meters};
    if (area.is_box) area.half_height *= std::pow(10, DrawSignedShare(random));
    const auto ranges = area.Cover();
    REQUIRE(ranges.size() <= 25);
    for (int draw = 0; draw < 100; ++draw) {
      const double degrees = meters / 100'000 * std::pow(15, std::abs(DrawSignedShare(random)));
      const GeoPoint near{std::remainder(area.center.longitude + degrees * DrawSignedShare(random), 360),
                          area.center.latitude + area.half_height / 100'000 * DrawSignedShare(random)};
      if (!near.is_valid() || !area.DistanceIfInside(GeoPoint::OfScore(static_cast<double>(near.Score())))) continue;
      ++inside;
      const auto holds_it = [score = near.Score()](const auto& range) {
        return range.first <= score && score < range.second;
      };
      REQUIRE(std::ranges::count_if(ranges, holds_it) == 1);
    }
  }
  CHECK(inside > 50'000);
}

}  // namespace
}  // namespace orrery
