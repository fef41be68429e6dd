#include "faults/state/state_rules.h"

#include <doctest/doctest.h>

#include <array>
#include <vector>

#include "runtime/base/random.h"

namespace orrery::faults {
namespace {

struct Ruled {
  /// A region's safe point, as one of its replicas shows it.
  void Show(ByteView begin, ByteView end, uint64_t version, uint64_t index, uint64_t value) {
    rules.Monotonic("safe-point", begin, end, {{version, index}, value}, marks);
  }

  std::string reported;
  std::string invariant;
  StateRules rules{[this](const std::string& name, const std::string& words, const std::string&) {
    reported += words;
    invariant = name;
  }};
  Watermarks marks;
};

TEST_CASE_FIXTURE(Ruled, "StateRules: one too few and one too many") {
  const auto verdicts = [&](auto rule) {
    std::vector<std::string> all;
    for (const uint64_t value : {4, 5, 6}) {
      (rules.*rule)("item", value, 5);
      all.push_back(std::exchange(invariant, ""));
    }
    return all;
  };
  using Names = std::vector<std::string>;
  CHECK(verdicts(&StateRules::Derived) == Names{"state-derived", "", "state-derived"});
  CHECK(verdicts(&StateRules::HeldExactly) == Names{"state-held", "", "state-held"});
  CHECK(verdicts(&StateRules::ClaimedAtMost) == Names{"", "", "state-claimed"});
  CHECK(verdicts(&StateRules::ClaimedAtLeast) == Names{"state-claimed", "", ""});
}

TEST_CASE_FIXTURE(Ruled, "StateRules: a resource needs a holder, but a holder need not have taken anything yet") {
  rules.Held("item", 0, 1);
  rules.Held("item", 1, 1);
  CHECK(invariant.empty());
  rules.Held("item", 1, 0);
  CHECK(invariant == "state-held");
}

TEST_CASE_FIXTURE(Ruled, "StateRules: a follower may lag, but must reach each target in time") {
  StateLag lag;
  const Duration limit = StateRules::kFollowsWithin;
  const auto show = [&](uint64_t value, uint64_t target, Duration now) {
    rules.Follows("item", value, target, now, lag);
    return invariant;
  };
  CHECK(show(1, 10, seconds(100)).empty());
  CHECK(show(9, 20, seconds(100) + limit).empty());
  SUBCASE("it has reached the earlier one") {
    CHECK(show(10, 20, seconds(101) + limit).empty());
  }
  SUBCASE("the target has fallen") {
    CHECK(show(9, 9, seconds(101) + limit).empty());
  }
  SUBCASE("it moves, but not far enough") {
    CHECK(show(9, 20, seconds(101) + limit) == "state-stalled");
  }
}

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
