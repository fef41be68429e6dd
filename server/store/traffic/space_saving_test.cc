#include "api/traffic/space_saving.h"
#include "runtime/base/bytes.h"

#include <doctest/doctest.h>

#include "api/traffic/hot_list.h"
#include "runtime/base/random.h"

namespace orrery {
namespace {

std::map<uint64_t, AccessCounts> CountsOf(const SpaceSaving<uint64_t>& keys) {
  std::map<uint64_t, AccessCounts> counts;
  keys.ForEach([&](uint64_t key, const AccessCounts& own) { counts[key] = own; });
  return counts;
}

}  // namespace

TEST_CASE("Space-Saving: every key above its share has a place, and no count is too high") {
  constexpr size_t kPlaces = 20;
  constexpr uint64_t kDraws = 20'000;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    SpaceSaving<uint64_t> keys(kPlaces);
    std::map<uint64_t, AccessCounts> truth;
    for (uint64_t i = 0; i < kDraws; ++i) {
      const uint64_t key = random.Chance(0.5) ? random.Skewed(1000) : 1000 + random.Below(100'000);
      const Access access = random.Chance(0.5) ? Access::kRead : Access::kWrite;
      keys.Add(key, access);
      truth[key].Add(access);
    }
    const std::map<uint64_t, AccessCounts> counts = CountsOf(keys);
    CHECK(counts.size() == kPlaces);
    for (const auto& [key, own] : counts) {
      CHECK(own.reads <= truth[key].reads);
      CHECK(own.writes <= truth[key].writes);
      CHECK(own.sum() + kDraws / kPlaces >= truth[key].sum());
    }
    for (const auto& [key, real] : truth) {
      if (real.sum() > kDraws / kPlaces) CHECK(counts.contains(key));
    }
  }
}

TEST_CASE("Hot list: what was hot a minute ago is forgotten, and between the two it fades") {
  HotList<Bytes> keys;
  const auto at = [](int64_t s) { return Instant() + seconds(s); };
  for (int i = 0; i < 100; ++i) keys.Add(ByteView("old"), Access::kRead, at(0));
  for (int i = 0; i < 10; ++i) keys.Add(ByteView("new"), Access::kWrite, at(55));
  CHECK(keys.Hottest(5, at(59)).size() == 2);
  CHECK(keys.Hottest(1, at(59)).front().first == "old");
  CHECK(keys.Span(at(59)) == seconds(59));
  const auto later = keys.Hottest(5, at(60));
  REQUIRE(later.size() == 1);
  CHECK(later.front() == std::pair(Bytes("new"), AccessCounts{.reads = 0, .writes = 10}));
  CHECK(keys.Hottest(5, at(200)).empty());
}

}  // namespace orrery
