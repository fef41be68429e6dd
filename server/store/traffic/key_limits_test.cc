#include "api/traffic/key_limits.h"

#include <doctest/doctest.h>

#include "runtime/base/random.h"

namespace orrery {
namespace {

Instant At(int64_t ms) {
  return Instant() + milliseconds(ms);
}

bool Ask(KeyLimits& limits, std::vector<ByteView> rows, int64_t ms) {
  return !limits.Admit(rows, At(ms));
}

}  // namespace

TEST_CASE("Key limits: whoever asks all the time gets the rate, and not more, however the requests come") {
  for (const uint32_t rate : {1u, 3u, 10u, 500u, 2000u}) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      CAPTURE(rate);
      CAPTURE(seed);
      Random random(seed);
      KeyLimits limits;
      limits.Set({{.row_key = "hot", .per_second = rate}});
      uint64_t passed = 0;
      for (int64_t ms = 0; ms < 20'000; ++ms) {
        for (uint64_t i = random.Below(10); i > 0; --i) passed += Ask(limits, {"hot"}, ms) ? 1 : 0;
        CHECK(Ask(limits, {"cold"}, ms));
      }
      CHECK(passed >= uint64_t{rate} * 19);
      CHECK(passed <= uint64_t{rate} * 20 + rate / 10 + 1);
    }
  }
}

TEST_CASE("Key limits: a request about several keys counts for all of them or for none") {
  KeyLimits limits;
  limits.Set({{.row_key = "a", .per_second = 1}, {.row_key = "b", .per_second = 1}});
  CHECK(Ask(limits, {"a"}, 0));
  CHECK(limits.Admit(std::vector<ByteView>{"x", "b", "a"}, At(0))->row_key == "a");
  CHECK(limits.WaitFor("b", At(0)) == Duration(0));
  CHECK(Ask(limits, {"b"}, 0));
  CHECK(limits.WaitFor("a", At(400)) == milliseconds(600));
  CHECK(Ask(limits, {"a", "b"}, 1000));
}

TEST_CASE("Key limits: hearing of a limit again does not begin it anew, and one that is gone holds nobody back") {
  KeyLimits limits;
  limits.Set({{.row_key = "a", .per_second = 1}});
  CHECK(Ask(limits, {"a"}, 0));
  limits.Set({{.row_key = "a", .per_second = 1}, {.row_key = "b", .per_second = 1}});
  CHECK_FALSE(Ask(limits, {"a"}, 10));
  limits.Set({});
  CHECK(limits.empty());
  CHECK(Ask(limits, {"a"}, 10));
}

}  // namespace orrery
