#include "pd/state/region_map.h"

#include <doctest/doctest.h>

#include "runtime/base/random.h"

using namespace orrery;

namespace {

using Map = RegionMap<Region>;
using News = Map::News;

Region Of(uint64_t id, uint64_t version, Bytes begin, Bytes end, uint64_t conf_version = 1) {
  return Region{.id = RegionId(id),
                .epoch = {.version = version, .conf_version = conf_version},
                .begin = std::move(begin),
                .end = std::move(end)};
}

News Take(Map& map, Region region) {
  std::vector<RegionId> displaced;
  return map.Take(std::move(region), displaced);
}

RegionId Holder(const Map& map, ByteView key) {
  const Region* region = map.FindByKey(key);
  return region == nullptr ? RegionId() : region->id;
}

}  // namespace

TEST_CASE("Region map: a child heard before its parent takes its half, and the parent's old state is refused") {
  Map map;
  CHECK(Take(map, Of(2, 1, "", "")) == News::kNew);
  std::vector<RegionId> displaced;
  CHECK(map.Take(Of(1000, 2, "m", ""), displaced) == News::kNew);
  CHECK(displaced == std::vector<RegionId>{RegionId(2)});
  CHECK(map.FirstGap() == "");
  CHECK(Take(map, Of(2, 1, "", "")) == News::kOutdated);
  CHECK(Take(map, Of(2, 2, "", "m")) == News::kNew);
  CHECK(!map.FirstGap().has_value());
  CHECK(Holder(map, "lzz") == RegionId(2));
  CHECK(Holder(map, "m") == RegionId(1000));
}

TEST_CASE("Region map: neither number of an epoch may go back") {
  Map map;
  CHECK(Take(map, Of(2, 3, "", "", 5)) == News::kNew);
  CHECK(Take(map, Of(2, 3, "", "", 5)) == News::kKnown);
  CHECK(Take(map, Of(2, 3, "", "", 4)) == News::kOutdated);
  CHECK(Take(map, Of(2, 2, "", "", 5)) == News::kOutdated);
  CHECK(Take(map, Of(2, 3, "", "m", 5)) == News::kOutdated);  // One epoch with another range.
  CHECK(Take(map, Of(2, 3, "", "", 6)) == News::kNew);
}

TEST_CASE("Region map: neighbours by key, over gaps") {
  Map map;
  Take(map, Of(2, 1, "b", "d"));
  Take(map, Of(3, 1, "d", "f"));
  Take(map, Of(4, 1, "k", ""));
  CHECK(Holder(map, "a") == RegionId());
  CHECK(Holder(map, "g") == RegionId());
  CHECK(map.FindBefore("a") == nullptr);
  CHECK(map.FindBefore("c") == nullptr);
  CHECK(map.FindBefore("d")->id == RegionId(2));
  CHECK(map.FindBefore("g")->id == RegionId(3));
  CHECK(map.FindBefore("z")->id == RegionId(3));
  std::vector<uint64_t> seen;
  map.VisitFrom("e", [&](const Region& region) {
    seen.push_back(region.id.value());
    return true;
  });
  CHECK(seen == std::vector<uint64_t>{3, 4});
}

TEST_CASE("Region map: whatever order a history of splits and merges is heard in, the end of it remains") {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    // The truth: regions side by side over [0, 64), and every state that any of them ever had.
    std::vector<Region> truth{Of(2, 1, "", "")};
    std::vector<Region> heard = truth;
    uint64_t next_id = 1000;
    for (int step = 0; step < 12; ++step) {
      const uint64_t at = random.Below(truth.size());
      Region& region = truth[at];
      if (random.Chance(0.3) && at + 1 < truth.size()) {
        region.epoch.version = std::max(region.epoch.version, truth[at + 1].epoch.version) + 1;
        region.end = truth[at + 1].end;
        truth.erase(truth.begin() + static_cast<ptrdiff_t>(at) + 1);
        heard.push_back(truth[at]);
      } else if (random.Chance(0.3)) {
        ++region.epoch.conf_version;
        heard.push_back(region);
      } else {
        Bytes key(1, static_cast<char>('a' + random.Below(26)));
        key.push_back(static_cast<char>('a' + random.Below(26)));
        if (!region.Contains(key) || key == region.begin) continue;
        Region child = region;
        child.id = RegionId(next_id++);
        child.begin = key;
        region.end = key;
        child.epoch.version = ++region.epoch.version;
        heard.push_back(region);
        heard.push_back(child);
        truth.insert(truth.begin() + static_cast<ptrdiff_t>(at) + 1, child);
      }
    }
    // The last states are heard at least once; the others in any order, some twice, some never.
    Map map;
    for (size_t i = 0; i < 3 * heard.size(); ++i) Take(map, heard[random.Below(heard.size())]);
    for (const Region& region : truth) Take(map, region);
    CHECK(!map.FirstGap().has_value());
    REQUIRE(map.size() == truth.size());
    for (const Region& region : truth) {
      REQUIRE(map.Find(region.id) != nullptr);
      CHECK(*map.Find(region.id) == region);
    }
  }
}
