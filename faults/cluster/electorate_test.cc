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

TEST_CASE("Electorate: the previous majority is needed until a voter that is present has applied the change") {
  const Electorate two{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kThree}}};
  const Electorate three{.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo, kThree}}};
  CHECK_FALSE(three.CanElect({kOne, kTwo}, two, {kThree}));
  CHECK(three.CanElect({kOne, kTwo}, two, {kTwo}));
  CHECK(three.CanElect({kOne, kThree}, two, {}));
  CHECK(three.CanElect({kOne, kTwo}, Electorate(), {}));
  CHECK_FALSE(three.CanElect({kOne}, two, {kOne}));

  const Electorate demoted{.members = {kOne, kThree}, .halves = {{kOne}}};
  CHECK_FALSE(demoted.CanElect({kOne}, two, {kThree}));
  CHECK(demoted.CanElect({kOne}, two, {kOne}));
}

}  // namespace
}  // namespace orrery::faults
