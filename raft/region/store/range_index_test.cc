#include "raft/region/store/range_index.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

const RegionId kA(1);
const RegionId kB(2);
const RegionId kC(3);

TEST_CASE("Range index: a key belongs to the region whose range holds it") {
  RangeIndex index;
  index.Set(kA, "", "g");
  index.Set(kC, "p", "");
  CHECK(index.Find("") == kA);
  CHECK(index.Find("fzz") == kA);
  CHECK(!index.Find("g").valid());
  CHECK(index.Find("p") == kC);
  CHECK(index.Find("zzz") == kC);
}

TEST_CASE("Range index: overlaps are found from both sides, neighbours are none") {
  RangeIndex index;
  index.Set(kA, "b", "d");
  index.Set(kB, "d", "g");
  CHECK(index.Overlapping("a", "b").empty());
  CHECK(index.Overlapping("c", "e") == std::vector<RegionId>{kA, kB});
  CHECK(index.Overlapping("", "") == std::vector<RegionId>{kA, kB});
  CHECK(index.Overlapping("g", "").empty());
  CHECK(!index.IsTaken("b", "d", kA));
  CHECK(index.IsTaken("b", "e", kA));
}

TEST_CASE("Range index: a region that shrinks gives its keys away") {
  RangeIndex index;
  index.Set(kA, "", "");
  index.Set(kA, "m", "");
  index.Set(kB, "", "m");
  CHECK(index.Find("a") == kB);
  index.Remove(kB);
  CHECK(!index.Find("a").valid());
}

TEST_CASE("Range index: an empty range holds nothing and hinders nobody") {
  RangeIndex index;
  index.Set(kA, "p", "p");
  index.Set(kB, "", "");
  CHECK(index.Find("p") == kB);
  CHECK(!index.IsTaken("a", "z", kB));
}

}  // namespace
}  // namespace orrery
