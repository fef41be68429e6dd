#include "faults/cluster/electorate.h"

#include <doctest/doctest.h>

#include <vector>

#include "faults/cluster/needed_voters.h"

namespace orrery::faults {
namespace {

constexpr StoreId kOne{1};
constexpr StoreId kTwo{2};
constexpr StoreId kThree{3};

TEST_CASE("Initialisation: only the pauses of one of two voters add to the deadline, each by its length") {
  const auto paused = [](StoreId store) { return store == kThree ? seconds(40) : seconds(store.value()); };
  const auto added = [&](const std::vector<Electorate>& groups) { return PausesOfNeededVoters(groups, paused); };
  const Electorate two{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo}}};
  const Electorate three{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo, kThree}}};
  CHECK(added({two, two, three}) == seconds(3));
  CHECK(added({three}) == Duration(0));
}

TEST_CASE("Electorate: a joint one needs a majority of both halves") {
  const Electorate joint{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo, kThree}, {kThree}}};
  CHECK_FALSE(joint.IsQuorum({kOne, kTwo}));
  CHECK(joint.IsQuorum({kOne, kThree}));
  CHECK_FALSE(Electorate().IsQuorum({kOne}));
}

TEST_CASE("Electorate: a demoted voter is needed for an election until it is removed") {
  const std::set<StoreId> one = {StoreId(1)};
  const std::set<StoreId> both = {StoreId(1), StoreId(2)};
  const Electorate voting{.members = both, .halves = {both}};
  const Electorate demoted{.members = both, .halves = {one}};
  const Electorate removed{.members = one, .halves = {one}};
  CHECK_FALSE(demoted.CanElect(one, voting));
  CHECK(demoted.CanElect(both, voting));
  CHECK(removed.CanElect(one, demoted));
  CHECK(demoted.CanElect(one, removed));  // A learner that has never voted is not needed.
  CHECK_FALSE(voting.CanElect(one, demoted));
}

}  // namespace
}  // namespace orrery::faults
