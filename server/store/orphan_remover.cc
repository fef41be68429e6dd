#include "server/store/orphan_remover.h"

#include <algorithm>

#include "api/kv_api.h"
#include "client/pd_client.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// How long a replica goes without a leader or a vote before the placement driver is asked about it, and how many are
/// asked about at a time.
constexpr TunableDuration kOrphanAfter("timeout.server.orphan_suspected", seconds(5), milliseconds(10));
constexpr TunableSize kOrphanQuestionsMax("size.server.orphan_queries", 16);
constexpr TunableDuration kOrphanQuestionsTimeout("timeout.server.orphan_query", seconds(1), milliseconds(2));

/// Whether `known`, which some replica has applied, shows that `peer` has left. Ids of peers are never used again.
bool ShowsRemoval(const Region& known, const Peer& peer) {
  const auto names_peer = [&](const Region& region) {
    const auto is_peer = [&](const RegionMember& member) { return member.peer == peer.id(); };
    return std::any_of(region.members.begin(), region.members.end(), is_peer);
  };
  return known.id == peer.region_id() && known.epoch.conf_version > peer.region().epoch.conf_version &&
         !known.members.empty() && names_peer(peer.region()) && !names_peer(known);
}

bool MayBeOrphan(const Peer& peer) {
  // Release 0.1.0 did not store the version of a replica that waits for its first snapshot.
  if (!peer.initialised()) return peer.region().epoch.version > 0;
  return !peer.raft().leader().valid() || peer.conf().IsLearner(peer.id()) || peer.frozen();
}

}  // namespace

Result<std::vector<Region>> RegionsKnownToDriver(PdClient& pd, const Bytes& begin, const Bytes& end,
                                                 Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          pd.Ask(KvMethod::kRegions, Encode(RegionsRequest{.begin = begin, .end = end}), deadline));
  ORRERY_ASSIGN_OR_RETURN(RegionsResponse response, Decode<RegionsResponse>(answer));
  std::vector<Region> regions;
  for (KnownRegion& known : response.regions) regions.push_back(std::move(known.region));
  return regions;
}

std::vector<RegionId> OrphanRemover::TakeDue() {
  const Instant now = runtime_.clock.Now();
  std::map<RegionId, Instant> suspects;
  std::vector<RegionId> due;
  for (const auto& [region, peer] : store_.peers()) {
    if (region == kPdRegion || !MayBeOrphan(*peer)) continue;
    const auto known = suspects_.find(region);
    const bool asks = known != suspects_.end() && known->second <= now && !kOrphanQuestionsMax.ReachedBy(due.size());
    if (asks) due.push_back(region);
    suspects[region] = asks || known == suspects_.end() ? now + kOrphanAfter.Get() : known->second;
  }
  suspects_ = std::move(suspects);
  return due;
}

void OrphanRemover::Run() {
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kOrphanQuestionsTimeout.Get());
  for (const RegionId region : TakeDue()) {
    Peer* peer = store_.Find(region);
    if (peer == nullptr) continue;
    const Result<std::vector<Region>> known =
        RegionsKnownToDriver(pd_, peer->region().begin, peer->region().end, deadline);
    if (!known.ok()) return;
    peer = store_.Find(region);
    if (peer == nullptr || !MayBeOrphan(*peer)) continue;
    if (std::ranges::any_of(*known, [&](const Region& each) { return ShowsRemoval(each, *peer); })) {
      ORRERY_PROBE(runtime_.probes, "server.agent.orphan_removed");
      peer->OnRemovedNotice();
    } else if (std::ranges::any_of(*known, [&](const Region& each) { return Supersedes(each, peer->region()); })) {
      if (store_.IsExpected(region)) continue;  // The local target has yet to absorb its rows.
      ORRERY_PROBE(runtime_.probes, "server.agent.merged_orphan_removed");
      peer->OnRemovedNotice();
    } else if (const auto own = std::ranges::find(*known, region, &Region::id);
               own != known->end() && !peer->initialised()) {
      // It knows no members, and the placement driver may not have heard yet that it was added.
      ORRERY_PROBE(runtime_.probes, "server.agent.empty_replica_asks");
      peer->AskMembersWhetherRemoved(*own);
    }
  }
}

}  // namespace orrery
