#include "server/store/leader_handover.h"

#include <algorithm>
#include <tuple>

#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/store/links/link_table.h"
#include "server/store/store_fitness.h"

namespace orrery {
namespace {

constexpr Duration kHandoverInterval = milliseconds(250);
constexpr Duration kUrgentInquiryTimeout = seconds(1);
/// The store that asks may be the one whose links are slow.
constexpr Duration kInquiryTimeout = seconds(4);
/// A successor that has not taken over after this time makes way for another.
constexpr Duration kTakeoverTimeout = seconds(1);
constexpr uint64_t kCaughtUpEntries = 1024;

bool IsUrgent(uint32_t rank) {
  return rank == kStalledRank || rank == kLowSpaceRank;
}

const raft::Progress* ProgressOf(const Peer& peer, PeerId member) {
  const auto found = std::ranges::find(peer.raft().progress(), member, &raft::Progress::peer);
  return found == peer.raft().progress().end() ? nullptr : &*found;
}

bool IsQuorum(const raft::ConfState& conf, const std::set<PeerId>& peers) {
  for (const auto votes : {raft::VotesInNew, raft::VotesInOld}) {
    int margin = 0;
    for (const raft::Member& member : conf.members) {
      if (votes(member.role)) margin += peers.contains(member.peer) ? 1 : -1;
    }
    if (margin <= 0) return false;
  }
  return true;
}

}  // namespace

bool IsCaughtUp(const Peer& peer, PeerId member) {
  if (member == peer.id()) return true;
  const raft::Progress* progress = ProgressOf(peer, member);
  return progress != nullptr && progress->state == raft::ProgressState::kReplicate &&
         progress->match + kCaughtUpEntries >= peer.raft().commit();
}

LeaderHandover::LeaderHandover(const Parts& parts) : parts_(parts) {
  loop_ = parts_.runtime.domain.Spawn("leader handover", [this] {
    while (true) {
      parts_.runtime.scheduler.SleepFor(kHandoverInterval);
      Poll();
    }
  });
}

/// Those with a voter that may do better, as far as heartbeats tell.
std::vector<RegionId> LeaderHandover::DueRegions() {
  const uint32_t before = std::exchange(rank_, parts_.fitness.rank());
  const Instant now = parts_.runtime.clock.Now();
  if (rank_ > before) worsened_at_ = now;
  const Instant first_due = now < worsened_at_ + kPause ? now : now + kPause;
  std::map<RegionId, Attempt> earlier = std::exchange(attempts_, {});
  std::vector<RegionId> due;
  if (rank_ == 0) return due;
  const auto may_do_better = [this](const RegionMember& member) {
    if (member.learner || member.life == parts_.store.parts().self) return false;
    const clusterpb::LinkHeartbeat* heartbeat = parts_.links.HeartbeatOf(member.life.store);
    if (heartbeat == nullptr || IsUrgent(rank_)) return rank_ > kZoneRankMax;
    return heartbeat->fitness().leader_rank() < rank_;
  };
  for (const auto& [region, peer] : parts_.store.peers()) {
    if (!peer->is_leader() || std::ranges::none_of(peer->region().members, may_do_better)) continue;
    Attempt& attempt = attempts_[region] = earlier[region];
    if (attempt.term != peer->term()) attempt = {.term = peer->term(), .due = first_due};
    if (rank_ > before || IsUrgent(rank_)) attempt.due = now;
    if (attempt.due <= now) due.push_back(region);
  }
  return due;
}

/// Heartbeats are too old to decide by, and earlier releases send none. Suspends.
LeaderHandover::Candidates LeaderHandover::Ask(const std::set<StoreId>& stores) {
  // No leadership is handed over while it waits for a store that stands still.
  const Duration timeout = std::clamp(4 * parts_.links.QuorumRoundTrip(), kUrgentInquiryTimeout, kInquiryTimeout);
  const Deadline deadline =
      Deadline::After(parts_.runtime.clock.Now(), IsUrgent(rank_) ? kUrgentInquiryTimeout : timeout);
  // Half the timeout: where disks hang together, the others are about to notice as well.
  const auto waiting_max_ms = static_cast<uint64_t>(parts_.sync_timeout / 2 / milliseconds(1));
  Candidates candidates;
  for (const auto& [store, info] : InspectProcesses(parts_.runtime, parts_.rpc, stores, deadline)) {
    if (info.code() == StatusCode::kVersionMismatch) candidates[store] = {};
    if (!info.ok() || info->sync_waiting_ms() >= waiting_max_ms) continue;
    const uint32_t rank = std::max(info->fitness().leader_rank(), info->fitness().disk_slow() ? kSlowRank : 0);
    candidates[store] = {.incarnation = Incarnation(info->incarnation()), .rank = rank};
  }
  return candidates;
}

/// Null unless the candidates can elect it: a transfer that fails only adds to the outage.
const RegionMember* LeaderHandover::Successor(const Peer& peer, const Candidates& candidates,
                                              const std::set<PeerId>& failed) const {
  const bool is_stalled = rank_ == kStalledRank;
  std::set<PeerId> electors;
  if (!is_stalled) electors.insert(peer.id());
  const RegionMember* best = nullptr;
  std::tuple<bool, uint32_t, uint64_t, size_t> best_cost;
  for (const RegionMember& member : peer.region().members) {
    const auto found = candidates.find(member.life.store);
    if (found == candidates.end()) continue;
    const Candidate& store = found->second;
    if (store.incarnation.valid() && store.incarnation != member.life.incarnation) continue;
    electors.insert(member.peer);
    const raft::Progress* progress = ProgressOf(peer, member.peer);
    if (progress == nullptr || store.rank >= rank_ || !raft::VotesInNew(peer.conf().Find(member.peer)->role)) continue;
    // A stalled leader's view of its followers stands still.
    if (!is_stalled && !(IsCaughtUp(peer, member.peer) && peer.IsInTouch(*progress))) continue;
    const uint64_t lacks = UINT64_MAX - progress->match.value();
    const std::tuple cost(failed.contains(member.peer), store.rank, lacks, store.handed);
    if (best != nullptr && best_cost <= cost) continue;
    best = &member;
    best_cost = cost;
  }
  return IsQuorum(peer.conf(), electors) ? best : nullptr;
}

/// Suspends.
void LeaderHandover::Poll() {
  const std::vector<RegionId> due = DueRegions();
  if (due.empty()) return;
  std::set<StoreId> others;
  for (const RegionId region : due) {
    for (const RegionMember& member : parts_.store.Find(region)->region().members) others.insert(member.life.store);
  }
  others.erase(parts_.store.parts().self.store);
  std::erase_if(others, [this](StoreId store) { return parts_.links.IsUnreachable(store); });
  Candidates candidates = Ask(others);
  if (parts_.fitness.rank() < rank_) return;
  for (const RegionId region : due) {
    Peer* peer = parts_.store.Find(region);
    if (peer != nullptr && peer->is_leader()) HandOver(*peer, candidates, attempts_[region]);
  }
}

/// A stalled leader applies no change of members, so it may prefer a successor that has lost its vote meanwhile.
void LeaderHandover::HandOver(Peer& peer, Candidates& candidates, Attempt& attempt) {
  const Instant now = parts_.runtime.clock.Now();
  const bool is_overdue = attempt.successor.valid() && now - attempt.chosen >= kTakeoverTimeout;
  if (is_overdue) attempt.failed.insert(attempt.successor);
  const RegionMember* successor = Successor(peer, candidates, attempt.failed);
  if (successor == nullptr) return;
  if (attempt.failed.contains(successor->peer)) attempt.failed.clear();  // Each has had its turn.
  if (std::exchange(attempt.successor, successor->peer) != successor->peer || is_overdue) attempt.chosen = now;
  ++candidates.at(successor->life.store).handed;
  attempt.due = now + kPause;
  if (peer.TransferLeader(successor->peer).ok()) ORRERY_PROBE(parts_.runtime.probes, "server.leader.handed_over");
}

}  // namespace orrery
