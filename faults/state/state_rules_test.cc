#include "faults/state/state_rules.h"

#include <doctest/doctest.h>

#include <array>

#include "runtime/base/random.h"

namespace orrery::faults {
namespace {

struct Ruled {
  /// A region's safe point, as one of its replicas shows it.
  void Show(ByteView begin, ByteView end, uint64_t version, uint64_t index, uint64_t value) {
    rules.Monotonic("safe-point", begin, end, {{version, index}, value}, marks);
  }

  std::string reported;
  StateRules rules{[this](const std::string&, const std::string& words, const std::string&) { reported += words; }};
  Watermarks marks;
};

TEST_CASE_FIXTURE(Ruled, "StateRules: a monotonic value follows its keys through splits and merges") {
  Show("", "", 1, 10, 5);
  Show("", "m", 2, 11, 5);
  Show("m", "", 2, 1, 5);
  Show("", "m", 2, 12, 9);
  Show("", "", 1, 7, 3);  // A replica that lags.
  REQUIRE(reported.empty());
  SUBCASE("a merge that takes the larger value") {
    Show("", "", 3, 2, 9);
    CHECK(reported.empty());
  }
  SUBCASE("a merge that keeps the target's") {
    Show("", "", 3, 2, 5);
    CHECK(reported.ends_with("falls from 9 at position 2.12 to 5 at 3.2, for the keys from the start"));
  }
  SUBCASE("a child that starts without it") {
    Show("t", "", 3, 1, 0);
    CHECK(reported.ends_with("falls from 5 at position 2.1 to 0 at 3.1, for the keys from t"));
  }
  SUBCASE("an earlier state that is seen late") {
    Show("", "", 1, 8, 6);
    CHECK(reported.ends_with("falls from 6 at position 1.8 to 5 at 2.1, for the keys from m"));
  }
}

TEST_CASE("KeyRangeMap: equals a value for each key, and keeps no two equal neighbours") {
  constexpr uint64_t kKeys = 8;
  const auto key_of = [](uint64_t key) { return key % kKeys == 0 ? Bytes() : Bytes(1, static_cast<char>('a' + key)); };
  Random random(1);
  KeyRangeMap<uint64_t> map;
  std::array<uint64_t, kKeys> values{};
  for (int step = 0; step < 500; ++step) {
    const uint64_t begin = random.Below(kKeys);
    const uint64_t end = 1 + random.Below(kKeys);
    const uint64_t added = random.Below(3);
    map.Update(key_of(begin), key_of(end), [&](ByteView, uint64_t& value) { value = (value + added) % 3; });
    for (uint64_t key = begin; key < end; ++key) values.at(key) = (values.at(key) + added) % 3;
    size_t ranges = 0;
    for (uint64_t key = 0; key < kKeys; ++key) {
      REQUIRE(map.At(key_of(key)) == values.at(key));
      ranges += key == 0 || values.at(key) != values.at(key - 1) ? 1 : 0;
    }
    REQUIRE(map.ranges() == ranges);
  }
}

}  // namespace
}  // namespace orrery::faults
