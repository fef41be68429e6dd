#include "pd/plan/operator_safety.h"

#include <doctest/doctest.h>

#include <string>

#include "api/pd/labels.h"
#include "pd/plan/planner.h"
#include "pd/testing/view_builder.h"

namespace orrery {
namespace {

using testing::ViewBuilder;

TEST_CASE("Planner: two voters on one host do not move to the same shard of it") {
  ViewBuilder b;
  b.Store(1, "a").Store(2, "a").Store(3, "a").Store(4, "b");
  b.Label(2, kShardLabel, "1").Label(3, kShardLabel, "2").Label(4, kShardLabel, "2");
  b.Region(10, {4, 1, 2});
  for (const Operator& what : MakePlan(b.view, {}).start) CHECK(BrokenRuleOf(what, b.view).empty());
}

TEST_CASE("Operator safety: each unsafe operator is named by its rule") {
  ViewBuilder b;
  b.Store(1, "a").Store(2, "b").Store(3, "c").Store(4, "d").Store(5, "a").Store(6, "e", StoreState::kDraining);
  b.Store(7, "f").Region(10, {1, 2, 3});
  b.Region(11, {1, 2, 7});
  b.Region(12, {7, 1, 2});
  b.Silence(seconds(30), {1, 2, 3, 4, 5, 6});
  const auto rule = [&](uint64_t region, std::vector<Step> steps, Purpose purpose = Purpose::kRepair) {
    const Operator what{
        .region = RegionId(region), .purpose = purpose, .steps = std::move(steps), .partner = RegionId(10)};
    return std::string(BrokenRuleOf(what, b.view));
  };
  const auto at = [](uint64_t store) { return ViewBuilder::Life(store); };
  const auto move = [&](uint64_t from, uint64_t to) {
    return std::vector{AddLearner(at(to)), Promote(at(to), at(from)), Remove(at(from))};
  };
  CHECK(rule(10, move(2, 4)).empty());
  CHECK(rule(10, move(2, 5)) == "no voter joins another one on its host");
  CHECK(rule(10, move(2, 6)) == "only a store that is up gets a replica");
  CHECK(rule(10, move(2, 7)) == "a silent or slow store gets no replica");
  CHECK(rule(10, move(2, 3)) == "a store holds one replica of a region");
  CHECK(rule(10, move(1, 4)) == "only a follower gives up its vote");
  CHECK(rule(10, {Remove(at(2))}) == "a region keeps its number of voters");
  CHECK(rule(10, {Remove(at(1))}) == "only a follower or a learner is removed");
  CHECK(rule(10, {AddLearner(at(4))}) == "a new learner becomes a voter");
  CHECK(rule(10, {AddLearner(at(4)), Promote(at(4))}) == "a region gets no voter too many");
  CHECK(rule(11, move(7, 4)) == "a silent replica is replaced only once it is down");
  CHECK(rule(11, move(2, 4), Purpose::kBalance) == "repairs come before balance");
  CHECK(rule(11, {Remove(at(2))}) == "a silent voter is removed before one that answers");
  CHECK(rule(11, {TransferLeader(at(7))}) == "only a voter that keeps up leads");
  CHECK(rule(12, {TransferLeader(at(1))}) == "a region is changed only through a leader that answers");
  CHECK(rule(10, {Step{.kind = Step::Kind::kMerge}}).starts_with("a region absorbs only its left neighbor"));
}

}  // namespace
}  // namespace orrery
