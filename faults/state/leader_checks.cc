// What a leader believes of its followers, against the state of those: raft/core/progress.h and raft/region/reads.h.

#include <algorithm>
#include <vector>

#include "faults/state/component_checks.h"
#include "raft/core/quorum_laws.h"
#include "runtime/base/probe.h"
#include "server/node/store_data.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

uint64_t NanosOf(Duration span) {
  return static_cast<uint64_t>(std::max(span, Duration::zero()).count());
}

/// For how many nanoseconds the leader would answer reads without asking anybody; 0 if it would not.
uint64_t LeaseOf(const Inspection& at, const Peer& leader) {
  if (!leader.context_.options.lease_reads || !leader.raft().MayServeLease()) return 0;
  const Instant now = at.world.ClockOf(NodeIdOf(at.store)).value();
  return NanosOf(std::max(leader.reads_.lease_until_, now) - now);
}

/// For how many nanoseconds of the leader's clock the follower surely refuses its vote to others, however its own clock
/// drifts within the allowance. It follows from the follower's own timer and the settings, not from the lease.
uint64_t VoteHoldOf(const Inspection& at, const Peer& leader, const Store& store, const Peer& follower) {
  const RegionOptions& own = follower.context_.options;
  const RegionOptions& leaders = leader.context_.options;
  // Leases need equal settings, and a store that has others soon exits.
  if (own.tick != leaders.tick || own.raft.election_ticks != leaders.raft.election_ticks) return UINT64_MAX;
  const Instant now = at.world.ClockOf(NodeIdOf(store.parts().self.store)).value();
  const int64_t later_ticks = static_cast<int64_t>(follower.raft().vote_hold_ticks_) - 1;
  const uint64_t hold = NanosOf(std::max(store.next_tick_, now) - now + own.tick * later_ticks);
  return hold * (100 - leaders.clock_drift_percent) / 100;
}

/// The shortest time after which a quorum may vote. Members that are not in `holds` never do.
uint64_t EarliestElection(const raft::ConfState& conf, const std::vector<std::pair<PeerId, uint64_t>>& holds) {
  uint64_t earliest = UINT64_MAX;
  for (const auto& candidate : holds) {
    const auto is_free = [&](PeerId peer) {
      return std::ranges::any_of(holds,
                                 [&](const auto& one) { return one.first == peer && one.second <= candidate.second; });
    };
    if (raft::HeldByMajorities(conf, is_free)) earliest = std::min(earliest, candidate.second);
  }
  return earliest;
}

/// A follower that is told to take over may win an election at any later moment of the term.
void CheckHandover(const Inspection& at, const Peer& leader, uint64_t lease) {
  const raft::Raft& raft = leader.raft();
  const raft::Progress* const heir = raft.transferee_.valid() ? raft.FindProgress(raft.transferee_) : nullptr;
  if (heir != nullptr && heir->match == raft.log().last_index())
    at.process.handed_over[leader.region_id()] = raft.term();
  const auto handed = at.process.handed_over.find(leader.region_id());
  if (handed == at.process.handed_over.end() || handed->second != raft.term()) return;
  ORRERY_PROBE(at.world.probes(), "faults.promise.handover");
  at.rules.ClaimedAtMost("lease-after-handover", lease, 0);
}

void CheckLeader(const Inspection& at, const Peer& leader) {
  const raft::Raft& raft = leader.raft();
  const uint64_t lease = LeaseOf(at, leader);
  at.rules.About(at.store, leader.region_id());
  CheckHandover(at, leader, lease);
  std::vector<std::pair<PeerId, uint64_t>> short_holds;
  for (const raft::Progress& progress : raft.progress()) {
    if (progress.peer == leader.id() || !leader.routes_.IsMember(progress.peer)) continue;
    // A store that is down is judged when it is back.
    const std::optional<NodeLayers> layers = at.layers_of(leader.routes_.StoreOf(progress.peer).store);
    const Peer* const follower = layers ? layers->data.store().Find(leader.region_id()) : nullptr;
    if (follower == nullptr || follower->id() != progress.peer || follower->stopped()) continue;
    // A later leader may have replaced its entries.
    if (follower->term() <= raft.term()) {
      at.rules.ClaimedAtMost("match-index", progress.match.value(), follower->raft().log().persisted().value());
    }
    if (lease == 0) continue;
    const uint64_t hold = VoteHoldOf(at, leader, layers->data.store(), *follower);
    if (progress.acked_round >= raft.quorum_round_) at.rules.ClaimedAtMost("lease-by-follower", lease, hold);
    if (hold < lease) short_holds.emplace_back(progress.peer, hold);
  }
  if (lease == 0) return;
  ORRERY_PROBE(at.world.probes(), "faults.promise.lease");
  at.rules.ClaimedAtMost("lease-by-quorum", lease, EarliestElection(raft.conf(), short_holds));
}

/// A leader sleeps only with a majority, and leaves no member behind whose store it hears.
void CheckSleeper(const Inspection& at, const Peer& leader) {
  const raft::Raft& raft = leader.raft();
  const auto is_heard = [&leader](PeerId peer) {
    return peer == leader.id() || leader.context_.contacts.IsWell(leader.routes_.members().at(peer));
  };
  const auto is_left_behind = [&](const raft::Progress& member) {
    const bool has_all = member.state == raft::ProgressState::kReplicate && member.match == raft.log().last_index();
    return member.peer != leader.id() && !has_all && is_heard(member.peer);
  };
  at.rules.About(at.store, leader.region_id());
  at.rules.ClaimedAtLeast("sleeping-majority", raft::HeldByMajorities(raft.conf(), is_heard) ? 1 : 0, 1);
  at.rules.ClaimedAtMost("members-left-behind",
                         static_cast<uint64_t>(std::ranges::count_if(raft.progress(), is_left_behind)), 0);
}

}  // namespace

void CheckLeaders(const Inspection& at) {
  const Store& store = at.layers.data.store();
  // As for Raft's invariants: a test that starts stores by itself may let a copy answer in a follower's place.
  if (store.parts().observer == nullptr) return;
  for (const auto& [id, peer] : store.peers()) {
    if (peer->stopped() || !peer->is_leader()) continue;
    if (peer->asleep()) CheckSleeper(at, *peer);
    // One that sleeps is judged for its lease, which it must have given up.
    if (!peer->asleep() || peer->reads_.lease_until_ != Instant::Min()) CheckLeader(at, *peer);
  }
}

}  // namespace orrery::faults
