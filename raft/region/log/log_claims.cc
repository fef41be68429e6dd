#include "raft/region/log/log_claims.h"

#include <algorithm>
#include <iterator>

namespace orrery {
namespace {

constexpr uint64_t kFollowingFactor = 4;

}  // namespace

void LogClaims::Begin(PeerId peer, LogIndex index) {
  claims_[peer] = Claim{.from = index};
  lacked_.erase(peer);
}

void LogClaims::End(PeerId peer) {
  if (const auto claim = claims_.extract(peer)) lacked_[peer] = claim.mapped().from;
}

void LogClaims::NoteCut(const std::vector<raft::Progress>& progress, LogIndex index) {
  for (const raft::Progress& each : progress) {
    if (each.match < index && !claims_.contains(each.peer)) lacked_[each.peer] = index;
  }
}

bool LogClaims::IsLeftBehind(const raft::Progress& follower) const {
  const auto lacked = lacked_.find(follower.peer);
  return lacked != lacked_.end() && follower.match < lacked->second;
}

void LogClaims::Look(const std::vector<raft::Progress>& progress, LogIndex applied) {
  std::erase_if(lacked_, [&](const auto& each) {
    return std::ranges::find(progress, each.first, &raft::Progress::peer) == progress.end();
  });
  for (auto at = claims_.begin(); at != claims_.end();) {
    const auto of_peer = [&](const raft::Progress& each) { return each.peer == at->first; };
    const auto found = std::find_if(progress.begin(), progress.end(), of_peer);
    at = found != progress.end() && Stands(at->second, *found, applied) ? std::next(at) : claims_.erase(at);
  }
  followed_ = LogIndex(std::numeric_limits<uint64_t>::max());
  for (const raft::Progress& each : progress) {
    const bool keeps_up = each.state == raft::ProgressState::kReplicate && each.match >= looked_at_;
    if (keeps_up) followed_ = std::min(followed_, each.match);
  }
  looked_at_ = applied;
}

bool LogClaims::Stands(Claim& claim, const raft::Progress& progress, LogIndex applied) {
  claim.from = std::max(claim.from, progress.match);
  if (progress.state == raft::ProgressState::kSnapshot) {
    ++claim.looks_sending;
    return true;
  }
  return progress.match < applied && ++claim.looks_following <= kFollowingFactor * (claim.looks_sending + 1);
}

LogIndex LogClaims::Limit(LogIndex index) const {
  for (const auto& [peer, claim] : claims_) index = std::min(index, claim.from);
  return std::min(index, followed_);
}

}  // namespace orrery
