#include "faults/invariants/region_laws.h"

#include <doctest/doctest.h>

namespace orrery::faults {
namespace {

Region Make(uint64_t id, uint64_t version, Bytes begin, Bytes end, std::vector<uint64_t> stores = {1, 2, 3},
            uint64_t conf_version = 1) {
  Region region{.id = RegionId(id),
                .epoch = {.version = version, .conf_version = conf_version},
                .begin = std::move(begin),
                .end = std::move(end),
                .members = {}};
  for (const uint64_t store : stores) {
    region.members.push_back({.peer = PeerId(store), .life = {StoreId(store), Incarnation(7)}, .learner = false});
  }
  return region;
}

/// The laws, and the name of the first that was broken.
struct Judged {
  std::string broken;
  RegionLaws laws{[this](std::string law, const std::string&, const std::string& kind) {
    if (broken.empty()) broken = std::move(law) + "/" + kind;
  }};
  void Hold(uint64_t store, const Region& region) { laws.OnRegion(StoreId(store), region, PeerId(store)); }
  void HoldAll(const Region& region) {
    for (const RegionMember& member : region.members) Hold(member.life.store.value(), region);
  }
};

TEST_CASE("RegionLaws: splits that replicas apply one after the other are right, and end in a whole map") {
  Judged judged;
  judged.HoldAll(Make(2, 1, "", ""));
  CHECK(judged.laws.Gap().empty());
  for (const uint64_t store : {1, 2, 3}) {
    judged.Hold(store, Make(2, 2, "m", ""));
    CHECK_FALSE(judged.laws.Gap().empty());
    judged.Hold(store, Make(1000, 2, "", "m"));
    CHECK(judged.laws.Gap().empty() == (store == 3));
  }
  judged.HoldAll(Make(1000, 3, "c", "m"));
  judged.HoldAll(Make(1001, 3, "", "c"));
  CHECK(judged.laws.Gap().empty());
  CHECK(judged.laws.regions().size() == 3);
  CHECK(judged.laws.ReplicasOn(StoreId(1)) == 3);
  CHECK(judged.broken.empty());
}

TEST_CASE("RegionLaws: keys that two regions hold at one version, or that a later one took from outside, are told") {
  Judged same;
  same.Hold(1, Make(5, 2, "a", "m"));
  same.Hold(2, Make(6, 2, "k", "z"));
  CHECK(same.broken == "region-map/overlap");
  Judged grown;
  grown.Hold(1, Make(5, 2, "a", "m"));
  grown.Hold(2, Make(6, 3, "k", "z"));
  CHECK(grown.broken == "region-map/overlap");
  Judged twice;
  twice.Hold(1, Make(5, 2, "a", "m"));
  twice.Hold(1, Make(6, 3, "b", "c"));
  CHECK(twice.broken == "region-map/one-store");
}

TEST_CASE("RegionLaws: a removed store may have had a vote and may be a learner, but has no vote") {
  Judged voting;
  voting.Hold(1, Make(5, 1, "", ""));
  voting.laws.OnRemoved(StoreId(3));
  CHECK(voting.broken == "region-store/");
  Judged promoted;
  Region learning = Make(5, 1, "", "", {1, 2, 3}, 2);
  learning.members.back().learner = true;
  promoted.Hold(1, learning);
  promoted.laws.OnRemoved(StoreId(3));
  promoted.Hold(2, Make(5, 1, "", ""));  // This replica is behind.
  CHECK(promoted.broken.empty());
  promoted.Hold(1, Make(5, 1, "", "", {1, 2, 3}, 3));
  CHECK(promoted.broken == "region-store/");
}

TEST_CASE("RegionLaws: an epoch never goes back in one life, and names one range and one set of members") {
  Judged back;
  back.Hold(1, Make(5, 3, "a", "m"));
  back.laws.OnDown(StoreId(1));
  back.Hold(1, Make(5, 2, "a", "z"));  // Power was lost before the split was on the disk: it is applied again.
  CHECK(back.broken.empty());
  back.Hold(1, Make(5, 3, "a", "m"));
  back.Hold(1, Make(5, 2, "a", "z"));
  CHECK(back.broken == "region-epoch/back");
  Judged range;
  range.Hold(1, Make(5, 3, "a", "m"));
  range.Hold(2, Make(5, 3, "a", "n"));
  CHECK(range.broken == "region-epoch/range");
  Judged members;
  members.Hold(1, Make(5, 3, "a", "m"));
  members.Hold(2, Make(5, 3, "a", "m", {1, 2, 4}));
  CHECK(members.broken == "region-epoch/members");
}

TEST_CASE("RegionLaws: a lease counts no more for who has yet to apply a split that another has applied") {
  Judged judged;
  judged.HoldAll(Make(5, 3, "a", "z"));
  judged.laws.OnLeaseRead(StoreId(1), RegionId(5));
  judged.Hold(1, Make(5, 4, "m", "z"));
  judged.laws.OnLeaseRead(StoreId(1), RegionId(5));
  CHECK(judged.broken.empty());
  judged.laws.OnLeaseRead(StoreId(2), RegionId(5));
  CHECK(judged.broken == "region-lease/");
}

TEST_CASE("RegionLaws: a gap, a member without its replica, and a store that gave one up are seen") {
  Judged judged;
  judged.HoldAll(Make(2, 1, "", "m"));
  CHECK(judged.laws.Gap().find("there is nothing") != std::string::npos);
  judged.HoldAll(Make(3, 1, "n", ""));
  CHECK(judged.laws.Gap().find("comes") != std::string::npos);
  Judged missing;
  missing.HoldAll(Make(2, 1, "", ""));
  missing.laws.OnDestroyed(StoreId(3), RegionId(2));
  CHECK(missing.laws.Gap().find("store 3 does not hold") != std::string::npos);
  CHECK(missing.laws.ReplicasOn(StoreId(3)) == 0);
  missing.Hold(1, Make(2, 1, "", "", {1, 2}, 2));
  missing.Hold(2, Make(2, 1, "", "", {1, 2}, 2));
  CHECK(missing.laws.Gap().empty());
  CHECK(missing.broken.empty());
}

TEST_CASE("RegionLaws: a replica that stays after its removal is seen") {
  Judged judged;
  judged.HoldAll(Make(2, 1, "", ""));
  judged.HoldAll(Make(2, 1, "", "", {1, 2}, 2));
  CHECK(judged.laws.Gap().find("store 3 still holds") != std::string::npos);
  judged.laws.OnDestroyed(StoreId(3), RegionId(2));
  CHECK(judged.laws.Gap().empty());
}

TEST_CASE("RegionLaws: a replica has keys or members too few, or too many, for its epoch") {
  const auto beside = [](const Region& other) {
    Judged judged;
    judged.Hold(1, Make(5, 3, "a", "m"));
    judged.Hold(2, other);
    return judged.broken;
  };
  for (const char* end : {"l", "n"}) CHECK(beside(Make(5, 3, "a", end)) == "region-epoch/range");
  CHECK(beside(Make(5, 3, "a", "m", {1, 2})) == "region-epoch/members");
  CHECK(beside(Make(5, 3, "a", "m", {1, 2, 3, 4})) == "region-epoch/members");
  CHECK(beside(Make(5, 4, "a", "n")) == "region-merge/growth");
}

}  // namespace
TEST_CASE("RegionLaws: a region may grow by its left neighbour, which then has to go") {
  Judged judged;
  judged.HoldAll(Make(5, 2, "", "m"));
  judged.HoldAll(Make(2, 4, "m", ""));
  judged.laws.OnDestroyed(StoreId(1), RegionId(5));
  judged.Hold(1, Make(2, 5, "", ""));
  CHECK(judged.laws.WasAbsorbed(RegionId(5)));
  CHECK(judged.laws.LastBeforeMerge(RegionId(2), 3)->begin == "m");
  CHECK_FALSE(judged.laws.Gap().empty());
  for (const uint64_t store : {2, 3}) judged.laws.OnDestroyed(StoreId(store), RegionId(5));
  judged.HoldAll(Make(2, 5, "", ""));
  CHECK(judged.laws.Gap().empty());
  CHECK(judged.laws.OnMerging(StoreId(1), RegionId(2), true));
  CHECK_FALSE(judged.laws.Gap().empty());
  judged.Hold(1, Make(2, 6, "x", ""));
  judged.Hold(1, Make(6, 6, "", "x"));
  CHECK(judged.broken.empty());
  judged.Hold(4, Make(5, 3, "", "m"));
  CHECK(judged.broken == "region-merge/revived");
}

TEST_CASE("RegionLaws: other growth, and a lease read from a merged region, are violations") {
  const auto after = [](const Region& grown, bool reads) {
    Judged judged;
    judged.Hold(2, Make(5, 7, "", "m"));
    judged.Hold(1, Make(2, 4, "m", ""));
    judged.Hold(1, grown);
    if (reads) judged.laws.OnLeaseRead(StoreId(2), RegionId(5));
    return judged.broken;
  };
  CHECK(after(Make(2, 8, "", ""), false).empty());
  CHECK(after(Make(2, 8, "", ""), true) == "region-lease/");
  CHECK(after(Make(2, 8, "c", ""), false) == "region-merge/growth");
  CHECK(after(Make(2, 7, "", ""), false) == "region-merge/growth");
}

}  // namespace orrery::faults
