#include "faults/state/ascending_lookup.h"

#include <doctest/doctest.h>

#include <map>

namespace orrery::faults {
namespace {

TEST_CASE("AscendingLookup: finds and adds keys before, between and behind the entries") {
  std::map<int, int> map{{2, 20}, {4, 40}, {6, 60}, {8, 80}};
  AscendingLookup lookup(map);
  CHECK(lookup.Find(1) == nullptr);
  CHECK(lookup.Find(2) == &map.at(2));
  CHECK(lookup.FindOrAdd(2) == 20);
  lookup.FindOrAdd(3) = 30;
  CHECK(lookup.Find(3) == &map.at(3));
  CHECK(lookup.Find(8) == &map.at(8));
  CHECK(lookup.Find(9) == nullptr);
  lookup.FindOrAdd(9) = 90;
  CHECK(map == std::map<int, int>{{2, 20}, {3, 30}, {4, 40}, {6, 60}, {8, 80}, {9, 90}});
}

}  // namespace
}  // namespace orrery::faults
