#include "server/offline/migration/election.h"

#include <algorithm>
#include <tuple>

#include "raft/core/quorum.h"
#include "raft/region/store/envelope.h"

namespace orrery::migrate {
namespace {

StoreLife LifeOfMember(const raft::Member& member) {
  return DecodePeerAddress(member.context.view()).value_or(PeerAddress()).life;
}

}  // namespace

PeerId PeerOf(const raft::ConfState& membership, const StoreLife& life) {
  for (const raft::Member& member : membership.members) {
    if (LifeOfMember(member) == life) return member.peer;
  }
  return PeerId();
}

Status CheckMajority(const raft::ConfState& membership, std::span<const PeerId> present) {
  const auto vote = [&](PeerId peer) {
    return std::find(present.begin(), present.end(), peer) != present.end() ? raft::Vote::kGranted
                                                                            : raft::Vote::kMissing;
  };
  if (raft::CountVotes(membership, vote) == raft::VoteOutcome::kWon) return Status::Ok();
  std::string missing;
  for (const raft::Member& member : membership.members) {
    if (!membership.IsVoter(member.peer) || vote(member.peer) == raft::Vote::kGranted) continue;
    missing += (missing.empty() ? "store " : ", store ") + ToString(LifeOfMember(member).store);
  }
  return Status(StatusCode::kConflict, "no majority of the " + std::to_string(membership.voter_count()) +
                                           " voters, so acknowledged writes could be lost; missing is the data of " +
                                           missing);
}

Status CheckRelated(const raft::ConfState& membership, const Candidate& candidate) {
  if (candidate.replica.memberships.empty()) return Status::Ok();
  for (const raft::Member& member : candidate.replica.memberships.back().members) {
    if (PeerOf(membership, LifeOfMember(member)).valid()) return Status::Ok();
  }
  return Status(StatusCode::kWrongTarget, candidate.path +
                                              " has no member in common with the others: the directories "
                                              "are of different clusters with the same cluster_id");
}

Result<size_t> ElectSource(std::span<const Candidate> candidates) {
  ORRERY_ASSERT(!candidates.empty());
  const auto best = std::max_element(candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
    return std::tie(a.replica.last, a.replica.committed) < std::tie(b.replica.last, b.replica.committed);
  });
  const std::vector<raft::ConfState>& memberships = best->replica.memberships;
  for (const Candidate& candidate : candidates) {
    if (!memberships.empty()) {
      ORRERY_RETURN_IF_ERROR(CheckRelated(memberships.back(), candidate));
    } else if (candidate.replica.peer.valid() || candidate.replica.was_removed) {
      return Status(StatusCode::kConflict, "no majority: none of these directories holds the cluster's data");
    }
  }
  // Any membership that may have been in force could have committed entries that this log lacks.
  for (const raft::ConfState& membership : memberships) {
    std::vector<PeerId> present;
    for (const Candidate& candidate : candidates) {
      // A store that was removed has dropped its log, and cannot speak for the peer that it was.
      if (PeerOf(membership, candidate.life) == candidate.replica.peer) present.push_back(candidate.replica.peer);
    }
    ORRERY_RETURN_IF_ERROR(CheckMajority(membership, present));
  }
  return static_cast<size_t>(best - candidates.begin());
}

}  // namespace orrery::migrate
