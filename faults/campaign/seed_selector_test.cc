#include "faults/campaign/seed_selector.h"

#include <doctest/doctest.h>

#include <set>

#include "faults/campaign/schedule.h"

namespace orrery::faults {
namespace {

/// Every fourth seed has "odd", the others "plain".
std::vector<std::string> OddOrPlain(uint64_t seed) {
  return {seed % 4 == 3 ? "odd" : "plain"};
}

int OddChoices(SeedSelector& selector) {
  int odd = 0;
  for (uint64_t first = 100; first < 500; first += SeedSelector::kWindow)
    odd += selector.Choose(first) % 4 == 3 ? 1 : 0;
  return odd;
}

TEST_CASE("SeedSelector: half of the choices go to what reaches rare probes per CPU second") {
  SeedSelector selector(OddOrPlain);
  CHECK(OddChoices(selector) == 0);
  for (int i = 0; i < 10; ++i) selector.Learn(0, {{"common", 9}}, 1);
  SUBCASE("an untried ingredient") {
    CHECK(OddChoices(selector) == 50);
  }
  SUBCASE("a rare probe") {
    selector.Learn(3, {{"common", 9}, {"rare", 1}}, 1);
    CHECK(OddChoices(selector) == 50);
  }
  SUBCASE("a rare probe at too high a price") {
    selector.Learn(3, {{"common", 9}, {"rare", 1}}, 100);
    CHECK(OddChoices(selector) == 0);
  }
}

TEST_CASE("Schedule: a selector skips seeds only without a limit, and repeats none after a resumption") {
  Schedule limited({{.scenario = "a"}}, 1, 8);
  limited.Select("a", OddOrPlain);
  for (uint64_t seed = 1; seed <= 8; ++seed) CHECK(limited.Take().value_or(Schedule::Next()).seed == seed);

  Schedule open({{.scenario = "a"}}, 1, 0);
  open.Select("a", OddOrPlain);
  open.SkipDone("a", 11, 1);
  std::set<uint64_t> seeds;
  for (int i = 0; i < 20; ++i) seeds.insert(open.Take().value_or(Schedule::Next()).seed);
  CHECK(seeds.size() == 20);
  CHECK(seeds.lower_bound(9) == seeds.upper_bound(12));  // The window of seed 11.
  CHECK(*seeds.begin() == 1);                            // Earlier windows have no result yet.
  CHECK(*seeds.rbegin() > 80);
}

}  // namespace
}  // namespace orrery::faults
