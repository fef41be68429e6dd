#include "server/store/replica_sets.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "api/fence.h"
#include "raft/region/store/store.h"
#include "server/store/leader_handover.h"

namespace orrery {
namespace {

struct VoterState {
  StoreId store;
  Incarnation incarnation;
  bool lags = false;

  auto operator<=>(const VoterState&) const = default;
};

struct ReplicaSetKey {
  std::vector<VoterState> voters;
  bool led = false;
  bool joint = false;
  bool placement_driver = false;

  auto operator<=>(const ReplicaSetKey&) const = default;
};

/// Also a follower that lacks only a few entries, but takes none.
bool Lags(const Peer& peer, PeerId member, const RegionOptions& options) {
  const auto follower = std::ranges::find(peer.followers(), member, &FollowerWatch::Follower::peer);
  return !IsCaughtUp(peer, member) ||
         (follower != peer.followers().end() && follower->idle_ticks >= 2 * uint64_t{options.raft.election_ticks});
}

ReplicaSetKey KeyOf(const Peer& peer, const RegionOptions& options) {
  ReplicaSetKey key{.voters = {},
                    .led = peer.is_leader(),
                    .joint = peer.conf().IsJoint(),
                    .placement_driver = peer.region_id() == kPdRegion};
  for (const RegionMember& member : peer.region().members) {
    if (member.learner) continue;
    key.voters.push_back({member.life.store, member.life.incarnation, key.led && Lags(peer, member.peer, options)});
  }
  std::ranges::sort(key.voters);
  return key;
}

void FillReplicaSet(const ReplicaSetKey& key, RegionId first_region, clusterpb::ReplicaSet& set) {
  for (const VoterState& voter : key.voters) {
    clusterpb::Process& process = *set.add_voters();
    process.set_store(voter.store.value());
    process.set_incarnation(voter.incarnation.value());
    if (voter.lags) set.add_lagging(voter.store.value());
  }
  set.set_led(key.led);
  set.set_joint(key.joint);
  set.set_placement_driver(key.placement_driver);
  set.set_first_region(first_region.value());
}

void AddFences(const Peer& peer, std::set<uint64_t>& jobs, clusterpb::Activity& activity) {
  const Fences* const fences = peer.is_leader() ? peer.fences() : nullptr;
  if (fences == nullptr) return;
  for (const Fence& fence : fences->jobs()) {
    if (!jobs.insert(fence.job).second) continue;
    Encoder encoder(*activity.add_fences());
    EncodeFence(fence, encoder);
  }
}

}  // namespace

void DescribeReplicas(const Store& store, clusterpb::Activity& activity) {
  std::map<ReplicaSetKey, clusterpb::ReplicaSet*> sets;
  std::set<uint64_t> jobs;
  uint64_t unapplied = 0;
  for (const auto& [region, peer] : store.peers()) {
    const LogIndex commit = peer->raft().commit();
    unapplied += commit > peer->applied() ? commit - peer->applied() : 0;
    if (!peer->initialised() || (!peer->is_leader() && peer->Leader().store.valid())) continue;
    AddFences(*peer, jobs, activity);
    const auto [set, is_new] = sets.try_emplace(KeyOf(*peer, store.parts().options));
    if (is_new) FillReplicaSet(set->first, region, *(set->second = activity.add_replica_sets()));
    set->second->set_regions(set->second->regions() + 1);
  }
  activity.set_unapplied_entries(unapplied);
}

}  // namespace orrery
