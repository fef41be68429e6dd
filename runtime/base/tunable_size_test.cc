#include "runtime/base/tunable_size.h"

#include <doctest/doctest.h>

#include <cstdint>

namespace orrery {
namespace {

constexpr TunableSize kTestedSize("size.test", 100);

TEST_CASE("TunableSize: the usual value applies without an override") {
  CHECK(kTestedSize.Get() == 100);
  CHECK(kTestedSize.Cap(7) == 7);
  CHECK(kTestedSize.Cap(UINT64_MAX) == 100);
  CHECK_FALSE(kTestedSize.ReachedBy(99));
  CHECK(kTestedSize.ReachedBy(100));
}

TEST_CASE("TunableSize: overrides nest, and never raise a size") {
  const UniformSizes one(1);
  CHECK_FALSE(kTestedSize.ReachedBy(0));
  CHECK(kTestedSize.ReachedBy(1));
  for (const size_t size : {size_t{0}, size_t{1000}}) {
    const UniformSizes inner(size);
    CHECK(kTestedSize.Get() == 100);
  }
  CHECK(kTestedSize.Get() == 1);
}

TEST_CASE("TunableSize: an effect is reported only where the result differs from the usual one") {
  struct Counting final : SizeOverride {
    size_t SizeAt(const char* /*site*/) override { return 2; }
    void OnEffect(const char* /*site*/) override { ++effects; }
    int effects = 0;
  } sizes;
  CHECK(kTestedSize.Cap(2) == 2);
  CHECK_FALSE(kTestedSize.ReachedBy(1));
  CHECK(kTestedSize.ReachedBy(100));
  CHECK(sizes.effects == 0);
  CHECK(kTestedSize.Cap(3) == 2);
  CHECK(kTestedSize.ReachedBy(2));
  CHECK(sizes.effects == 2);
}

}  // namespace
}  // namespace orrery
