#include "raft/region/observer.h"
#include "raft/region/region_keys.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

// Replicas that end, and those that a split begins.

namespace orrery {

void Store::WantDestroyed(Peer& peer) {
  removals_.Want(peer.region_id());
  Wake();
}

void Store::DestroyPeers() {
  for (const RegionId region : removals_.TakeWanted()) {
    const Peer* peer = Find(region);
    if (peer == nullptr || peer->installing() || peer->fill().importing) continue;  // Told again later.
    if (removals_.WasMerged(region)) {
      DestroyMerged(region);
    } else if (!peer->stopped()) {  // Else its target's snapshot is taking its place.
      DestroyPeer(region);
    }
  }
}

void Store::DestroyPeer(RegionId region) {
  Peer& peer = *peers_.at(region);
  ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "region", "{}: peer {} is removed here", ToString(peer.region()),
             peer.id().value());
  // One that waited for a snapshot leaves no rows. Others may hold by now what it once claimed.
  const bool held = peer.initialised();
  Tombstone tombstone{.peer = peer.id(), .clearing = held};
  if (held) tombstone.begin = peer.region().begin;
  if (held) tombstone.end = peer.region().end;
  if (parts_.observer != nullptr) parts_.observer->OnDestroyed(region, peer.id());
  if (parts_.on_removed && held) parts_.on_removed(peer.region());
  peer.Retire();
  receiver_.Drop(region);
  peers_.erase(region);
  Touch(region);
  removals_.Remove(region, tombstone);
}

bool Store::MayFound(const Region& child, WriteBatch& batch) {
  const auto given_up = tombstones().find(child.id);
  if (given_up == tombstones().end()) {
    ORRERY_ASSERT_THAT(parts_.logs.Find(child.id) == nullptr, ToString(child));  // The parent held its range.
    return true;
  }
  const Tombstone again{.peer = given_up->second.peer, .clearing = true, .begin = child.begin, .end = child.end};
  batch.Put(ColumnFamily::kMeta, TombstoneKey(child.id), EncodeTombstone(again));
  return false;
}

bool Store::Knows(RegionId region) const {
  return parts_.logs.Find(region) != nullptr || tombstones().contains(region);
}

bool Store::IsSettled(RegionId child) const {
  const auto found = peers_.find(child);
  return found == peers_.end() || found->second->raft().commit() > raft::kBootstrapIndex;
}

void Store::OnSplit(Peer& parent, const std::vector<Region>& children,
                    std::vector<std::unique_ptr<StateMachine>> machines) {
  ranges_.Set(parent.region_id(), parent.region().begin, parent.region().end);
  for (size_t i = 0; i < children.size(); ++i) {
    const Region& child = children[i];
    if (machines[i] == nullptr) {
      // Given up earlier: what stands in its range came back with an old state of the parent.
      removals_.ClearRows(child.id,
                          Tombstone{.peer = tombstones().at(child.id).peer, .begin = child.begin, .end = child.end});
      continue;
    }
    auto peer = std::make_unique<Peer>(context_, static_cast<PeerHost&>(*this), *parts_.logs.Find(child.id));
    if (const Status loaded = peer->LoadChild(std::move(machines[i])); !loaded.ok()) {
      return parts_.runtime.process.Exit(loaded.Wrap("founding a replica of region " + ToString(child.id)));
    }
    ORRERY_LOG(parts_.runtime.log, LogLevel::kInfo, "region", "{}: split off region {}", ToString(peer->region()),
               parent.region_id().value());
    ranges_.Set(child.id, child.begin, child.end);
    Peer& founded = *(peers_[child.id] = std::move(peer));
    if (parent.is_leader()) founded.CampaignAsFounder();
    if (const auto early = pending_.TakeEarly(child.id)) {
      ORRERY_PROBE(parts_.runtime.probes, "region.split.early_vote");
      founded.Step(early->from, early->message);
    }
    Touch(child.id);
  }
  parent.LinkChildren();
  Wake();
}

}  // namespace orrery
