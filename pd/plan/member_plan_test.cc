#include "pd/plan/member_plan.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "api/pd/leader_rank.h"
#include "pd/testing/view_builder.h"

namespace orrery {
namespace {

using testing::ViewBuilder;

/// Stores 1 to `count`, each on its own host. Those that are silent for a minute are down.
ViewBuilder StoresForPd(uint64_t count) {
  ViewBuilder b(3, {.down_after = seconds(60)});
  for (uint64_t id = 1; id <= count; ++id) b.Store(id, "h" + std::to_string(id));
  return b;
}

/// The first one leads.
std::vector<PdMember> PdGroup(const std::vector<uint64_t>& voters, const std::set<uint64_t>& lagging = {},
                              const std::vector<uint64_t>& learners = {}) {
  std::vector<PdMember> members;
  for (const bool learner : {false, true}) {
    for (const uint64_t id : learner ? learners : voters) {
      members.push_back({.life = ViewBuilder::Life(id),
                         .learner = learner,
                         .caught_up = !lagging.contains(id),
                         .leads = id == voters.front()});
    }
  }
  return members;
}

/// "+4-1", "+4", "-1", or "" for no change.
std::string PlannedForPd(const ViewBuilder& b, const std::vector<PdMember>& members, uint32_t wanted = 3) {
  const std::optional<PdMemberChange> change = PlanPdMembers(b.view, members, wanted);
  if (!change) return "";
  return (change->coming ? "+" + ToString(change->coming->store) : "") +
         (change->leaving.valid() ? "-" + ToString(change->leaving) : "");
}

}  // namespace

TEST_CASE("PD's members: a draining one is replaced only while the others are caught up, and never just removed") {
  ViewBuilder b = StoresForPd(4);
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3})) == "");
  b.Store(2, "h2", StoreState::kDraining);
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3})) == "+4-2");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {2})) == "+4-2");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {3})) == "");
  b.Store(4, "h4", StoreState::kDraining);
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3})) == "");
}

TEST_CASE("PD's members: a silent one is replaced once it is down, before a draining one, and also with a second") {
  ViewBuilder b = StoresForPd(7);
  b.Store(2, "h2", StoreState::kDraining).Silence(seconds(30), {1, 2, 4, 6, 7});
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {3})) == "");
  b.Silence(seconds(35), {1, 2, 4, 6, 7});
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {3})) == "+4-3");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3, 4, 5}, {3, 5}), 5) == "+6-3");
}

TEST_CASE("PD's members: a newcomer is heard, healthy, and on a host without a member") {
  ViewBuilder b = StoresForPd(4);
  b.Store(3, "h3", StoreState::kDraining).Silence(seconds(10), {1, 2, 3});
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3})) == "");
  for (const uint32_t rank : {kLowSpaceRank, kMaintenanceRank, kDamagedRank, kStalledRank}) {
    REQUIRE(b.view.HearStore({.life = ViewBuilder::Life(4), .leader_rank = rank}).ok());
    CHECK(PlannedForPd(b, PdGroup({1, 2, 3})) == "");
  }
  CHECK(PlannedForPd(b.Store(4, "h1"), PdGroup({1, 2, 3})) == "");
  CHECK(PlannedForPd(b.Store(4, "h3"), PdGroup({1, 2, 3})) == "+4-3");
  b.view = ClusterView(b.state);  // A new leader has heard nobody yet, and goes on with the learner.
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {}, {4})) == "+4-3");
}

TEST_CASE("PD's members: they grow through even numbers only if the next odd one is in reach, and shrink") {
  CHECK(PlannedForPd(StoresForPd(2), PdGroup({1})) == "");
  ViewBuilder b = StoresForPd(5);
  CHECK(PlannedForPd(b, PdGroup({1})) == "+2");
  CHECK(PlannedForPd(b, PdGroup({1, 2})) == "+3");
  CHECK(PlannedForPd(b, PdGroup({1, 2}, {2})) == "");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3, 4})) == "-2");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3, 4}, {4})) == "-4");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3, 4, 5}, {4, 5})) == "");
  CHECK(PlannedForPd(b, PdGroup({11, 12, 13, 14})) == "");  // Processes of `orrery pd`.
}

TEST_CASE("PD's members: from any three stores they spread over the zones in at most two changes, and then rest") {
  for (uint64_t zones = 1; zones <= 3; ++zones) {
    ViewBuilder b = StoresForPd(6);
    for (uint64_t id = 1; id <= 6; ++id) b.Label(id, "zone", std::to_string(id % zones));
    std::vector<uint64_t> order = {1, 2, 3, 4, 5, 6};
    do {
      std::vector<uint64_t> voters(order.begin(), order.begin() + 3);
      size_t changes = 0;
      while (const std::optional<PdMemberChange> change = PlanPdMembers(b.view, PdGroup(voters), 3)) {
        REQUIRE(++changes <= 2);
        std::ranges::replace(voters, change->leaving.value(), change->coming.value_or(StoreLife()).store.value());
      }
      CHECK(std::set{voters[0] % zones, voters[1] % zones, voters[2] % zones}.size() == zones);
      std::reverse(order.begin() + 3, order.end());  // The order of the others does not matter.
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST_CASE("PD's members: an interrupted change goes on with its learner, or removes it") {
  ViewBuilder b = StoresForPd(5);
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {5}, {5})) == "");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {}, {5})) == "-5");
  b.Store(3, "h3", StoreState::kDraining);
  CHECK(PlannedForPd(b, PdGroup({1, 2, 3}, {5}, {5})) == "+5-3");
  CHECK(PlannedForPd(b, PdGroup({1, 2, 5}, {3}, {3})) == "-3");
  std::vector<PdMember> reclaiming = PdGroup({1, 2, 4}, {4});
  reclaiming.push_back({.life = ViewBuilder::Life(4, 2), .learner = true, .caught_up = true});
  CHECK(PlannedForPd(b.Store(4, "h4", StoreState::kUp, 2), reclaiming) == "");
}

}  // namespace orrery
