#include <fmt/format.h>

#include <array>
#include <bit>

#include "faults/decisions/subjects.h"
#include "raft/core/quorum.h"

// Changes of a Raft group's members, and the majorities of each configuration. The check keeps plain sets of peers.

namespace orrery::faults::decisions {
namespace {

constexpr uint64_t kPeers = 7;
using PeerSet = uint64_t;  ///< Bit n stands for peer n + 1.

struct Seats {
  PeerSet voters = 0;
  PeerSet learners = 0;
  PeerSet old_voters = 0;  ///< The same as `voters` unless the configuration is joint.

  bool IsJoint() const { return voters != old_voters; }
  bool IsQuorum(PeerSet set) const {
    return 2 * std::popcount(set & voters) > std::popcount(voters) &&
           2 * std::popcount(set & old_voters) > std::popcount(old_voters);
  }
};

bool HasPeer(PeerSet set, PeerId peer) {
  return (set >> (peer.value() - 1) & 1) != 0;
}

void CheckMajorities(Trial& trial, const raft::ConfState& conf, const Seats& seats) {
  std::array<uint64_t, kPeers> values{};
  for (uint64_t& value : values) value = trial.random.Below(6);
  trial.Note(fmt::format("  the peers have reached {}", fmt::join(values, " ")));
  const auto is_reached = [&](uint64_t value) {
    PeerSet set = 0;
    for (uint64_t i = 0; i < kPeers; ++i) set |= PeerSet{values[i] >= value} << i;
    return seats.IsQuorum(set);
  };
  const uint64_t agreed = raft::QuorumValue(conf, [&](PeerId peer) { return values[peer.value() - 1]; });
  ORRERY_ASSERT(is_reached(agreed) && !is_reached(agreed + 1));
  // In an election, a peer below 2 has refused its vote, and one from 4 on has granted it.
  const raft::VoteOutcome outcome = raft::CountVotes(conf, [&](PeerId peer) {
    return std::array{raft::Vote::kRefused, raft::Vote::kMissing, raft::Vote::kGranted}[values[peer.value() - 1] / 2];
  });
  ORRERY_ASSERT((outcome == raft::VoteOutcome::kWon) == is_reached(4));
  ORRERY_ASSERT((outcome == raft::VoteOutcome::kLost) == !is_reached(2));
  trial.Saw(is_reached(4) ? "won" : (is_reached(2) ? "pending" : "lost"));
}

/// Draws a change into `change`, and returns its result; nullopt if it must be refused.
std::optional<Seats> DrawChange(Trial& trial, const Seats& seats, raft::ConfChange& change) {
  using Kind = raft::ConfChangeStep::Kind;
  using Transition = raft::ConfChange::Transition;
  const bool leaves = trial.random.Chance(seats.IsJoint() ? 0.7 : 0.05);
  change.transition = leaves ? Transition::kLeave : static_cast<Transition>(trial.random.Below(3));
  trial.Note(fmt::format("transition {}", static_cast<int>(change.transition)));
  Seats next{.voters = seats.voters, .learners = seats.learners, .old_voters = seats.voters};
  bool is_valid = leaves == seats.IsJoint();
  PeerSet named = 0;
  for (uint64_t left = trial.random.Chance(leaves ? 0.9 : 0.05) ? 0 : 1 + trial.random.Below(3); left > 0; --left) {
    const auto kind = static_cast<Kind>(trial.random.Below(3));
    const PeerId peer(1 + trial.random.Below(kPeers));
    change.steps.push_back({kind, peer, {}});
    trial.Note(fmt::format("  step of kind {} for peer {}", static_cast<int>(kind), peer.value()));
    is_valid &= !HasPeer(named, peer) && (kind != Kind::kRemove || HasPeer(seats.voters | seats.learners, peer));
    const PeerSet bit = PeerSet{1} << (peer.value() - 1);
    named |= bit;
    next.voters = kind == Kind::kAddVoter ? next.voters | bit : next.voters & ~bit;
    next.learners = kind == Kind::kAddLearner ? next.learners | bit : next.learners & ~bit;
  }
  if (change.transition == Transition::kAuto && std::popcount(next.voters ^ seats.voters) == 1)
    next.old_voters = next.voters;
  return is_valid && next.voters != 0 && leaves == (named == 0) ? std::optional(next) : std::nullopt;
}

void TryRaftMembers(Trial& trial) {
  Seats seats{.voters = 1 + trial.random.Below((1 << kPeers) - 1)};
  seats.old_voters = seats.voters;
  raft::ConfState conf;
  for (uint64_t peer = 1; peer <= kPeers; ++peer) {
    if (HasPeer(seats.voters, PeerId(peer))) conf.members.push_back({.peer = PeerId(peer)});
  }
  for (int step = 0; step < 12; ++step) {
    trial.Note("the members are " + conf.ToString());
    CheckMajorities(trial, conf, seats);
    raft::ConfChange change;
    const std::optional<Seats> next = DrawChange(trial, seats, change);
    const Result<raft::ConfState> result = ApplyConfChange(conf, change);
    ORRERY_ASSERT(result.ok() == next.has_value());
    trial.Saw(!next ? "refused" : (next->IsJoint() ? "joint" : "simple"));
    if (!next) continue;
    conf = *result;
    ORRERY_ASSERT(conf.auto_leave ==
                  (next->IsJoint() && change.transition != raft::ConfChange::Transition::kJointManual));
    for (uint64_t id = 1; id <= kPeers; ++id) {
      const PeerId peer(id);
      const raft::Member* const member = conf.Find(peer);
      ORRERY_ASSERT((member != nullptr) == HasPeer(next->voters | next->learners | next->old_voters, peer));
      ORRERY_ASSERT((member != nullptr && VotesInNew(member->role)) == HasPeer(next->voters, peer));
      ORRERY_ASSERT((member != nullptr && VotesInOld(member->role)) == HasPeer(next->old_voters, peer));
    }
    for (PeerSet set = 0; set < 1 << kPeers; ++set) {
      ORRERY_ASSERT_THAT(!seats.IsQuorum(set) || !next->IsQuorum(~set), "quorums before and after a change meet");
    }
    seats = *next;
  }
}

}  // namespace

Subject RaftMembersSubject() {
  return {.name = "raft-members",
          .law = "a valid change gives the members that it names, and every count needs a majority of both halves",
          .run = TryRaftMembers,
          .states = 25,
          .least = 100,
          .cases = {"won", "pending", "lost", "refused", "joint", "simple"}};
}

}  // namespace orrery::faults::decisions
