#include <doctest/doctest.h>

#include "raft/region/store/envelope.h"
#include "server/offline/migration/election.h"
#include "server/offline/migration/format0_sessions.h"

// Rules that the directories in tests/releases do not reach.

namespace orrery::migrate {
namespace {

raft::ConfState VotersOn(std::initializer_list<uint64_t> stores) {
  raft::ConfState conf;
  for (const uint64_t store : stores) {
    const Bytes address = EncodePeerAddress({.life = {StoreId(store), Incarnation(1)}});
    conf.members.push_back({.peer = PeerId(store), .context = raft::Payload(address)});
  }
  return conf;
}

Candidate LogOn(uint64_t store, uint64_t term, uint64_t index,
                std::vector<raft::ConfState> memberships = {VotersOn({1, 2, 3})}) {
  return {
      .life = {StoreId(store), Incarnation(1)},
      .replica = {.peer = PeerId(store), .last = {Term(term), LogIndex(index)}, .memberships = std::move(memberships)}};
}

TEST_CASE("Migrate: a later term beats a longer log, and another incarnation has no vote") {
  std::vector logs = {LogOn(1, 2, 90), LogOn(2, 3, 50)};
  CHECK(ElectSource(logs).value() == 1);
  logs[0].life.incarnation = Incarnation(2);
  CHECK(ElectSource(logs).code() == StatusCode::kConflict);
}

TEST_CASE("Migrate: a membership change under way needs a majority before and after it") {
  raft::ConfState joint = VotersOn({1, 2, 3, 4});
  joint.members[2].role = raft::MemberRole::kOutgoingVoter;
  joint.members[3].role = raft::MemberRole::kIncomingVoter;
  for (const auto& memberships : {std::vector{VotersOn({1, 2, 3}), joint}, std::vector{joint, VotersOn({1, 2, 4})}}) {
    for (const uint64_t other : {2, 3, 4}) {
      CHECK(ElectSource(std::vector{LogOn(1, 2, 9, memberships), LogOn(other, 2, 8)}).ok() == (other == 2));
    }
  }
}

TEST_CASE("Migrate: writes of expired sessions and forgotten sequences have no effect") {
  constexpr uint64_t kId = (5 << 16) | 2;
  Format0Sessions sessions;
  CHECK(sessions.Admit(4, {}));
  CHECK_FALSE(sessions.Admit(4, {kId, 1, 1}));
  sessions.Open(5, 2, 10);
  for (const uint64_t sequence : {2, 3, 4}) {
    CHECK(sessions.Admit(15, {kId, 1, 1}));
    REQUIRE(sessions.Admit(15, {kId, sequence, 1}));
    sessions.Remember({kId, sequence, 1}, 8 << 20);
  }
  CHECK_FALSE(sessions.Admit(15, {kId, 1, 1}));  // Pushed out by 24 MiB of results.
  CHECK_FALSE(sessions.Admit(15, {kId, 4, 1}));
  CHECK(sessions.Admit(25, {kId, 7, 7}));
  CHECK_FALSE(sessions.Admit(25, {kId, 6, 6}));
  CHECK_FALSE(sessions.Admit(36, {kId, 8, 8}));
  CHECK(sessions.LoadJournal("\x02\x01\x09\x01\x01").code() == StatusCode::kCorruption);
  CHECK(sessions.LoadCheckpoint("\x01\x7f").code() == StatusCode::kCorruption);
}

}  // namespace
}  // namespace orrery::migrate
