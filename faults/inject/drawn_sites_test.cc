#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>

#include "faults/inject/failing_calls.h"
#include "faults/inject/short_timeouts.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

constexpr TunableDuration kNamedTimeout("timeout.named", seconds(5), milliseconds(10));
constexpr TunableDuration kUnnamedTimeout("timeout.unnamed", seconds(5), milliseconds(10));
constexpr ErrorSite kNamedErrors("error.named", {StatusCode::kBusy, StatusCode::kNotLeader});
constexpr ErrorSite kUnnamedErrors("error.unnamed", {StatusCode::kBusy});

/// Every other kind of site would be active.
sim::WorldOptions WithNamedSites(uint64_t seed) {
  return {.choices = {
              .seed = seed, .buggify_sites = {{"timeout.named", true}, {"error.named", true}}, .buggify_active = 1}};
}

TEST_CASE("ShortTimeouts: only a named site is short, and it returns to its usual value regularly") {
  std::set<Duration> values;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    sim::World world(WithNamedSites(seed));
    ShortTimeouts timeouts(world);
    uint64_t short_looks = 0;
    for (int look = 0; look < 26; ++look) {
      const Duration value = kNamedTimeout.Get();
      values.insert(value);
      short_looks += value < seconds(5) ? 1 : 0;
      CHECK(kUnnamedTimeout.Get() == seconds(5));
      // Time moves only from event to event.
      bool is_due = false;
      world.Schedule(world.Now() + milliseconds(100), "look" + std::to_string(look), [&is_due] { is_due = true; });
      REQUIRE(world.RunUntil([&is_due] { return is_due; }, seconds(1)) == sim::RunOutcome::kConditionMet);
    }
    CHECK(short_looks == 18);
    CHECK(world.SightingOf("timeout.named").count == short_looks);
  }
  CHECK(values ==
        std::set<Duration>{milliseconds(10), milliseconds(20), milliseconds(40), milliseconds(80), seconds(5)});
}

TEST_CASE("FailingCalls: only a named site fails, with each of its errors, and less often as calls repeat") {
  sim::World world(WithNamedSites(1));
  FailingCalls calls(world);
  std::map<StatusCode, uint64_t> first;
  std::map<StatusCode, uint64_t> repeated;
  for (uint64_t call = 1; call <= 5000; ++call) {
    ++first[kNamedErrors.Draw(call).code()];
    ++repeated[kNamedErrors.Draw().code()];
    REQUIRE(kUnnamedErrors.Draw(call).ok());
  }
  CHECK((first[StatusCode::kBusy] > 400 && first[StatusCode::kNotLeader] > 400 && first[StatusCode::kOk] > 3800));
  CHECK((repeated[StatusCode::kOk] > 4900 && repeated[StatusCode::kOk] < 4980));
  CHECK(world.SightingOf("error.named").count == 10000 - first[StatusCode::kOk] - repeated[StatusCode::kOk]);
}

}  // namespace
}  // namespace orrery::faults
