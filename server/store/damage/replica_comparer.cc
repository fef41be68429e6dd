#include "server/store/damage/replica_comparer.h"

#include <algorithm>
#include <map>
#include <utility>

#include "api/cluster_api.h"
#include "client/state_hashes.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/store/region_service.h"
#include "storage/damage_record.h"
#include "storage/store_directory.h"

namespace orrery {
namespace {

/// The other replicas and `ctl checksum` still ask for the hash.
constexpr Duration kOutvotedExitDelay = seconds(1);
constexpr size_t kComparisonsMax = 16;
/// For the slowest voter to read a region of the default size at 2 MiB/s.
constexpr TunableDuration kComparisonTimeout("timeout.server.replica_comparison", minutes(5), milliseconds(10));

RpcReply HashReply(LogIndex index, const StateHash& state) {
  clusterpb::StateHashResponse response;
  response.set_index(index.value());
  response.set_hash(state.hash);
  response.set_pairs_hash(state.pairs_hash);
  response.set_pairs(state.pairs);
  return response.SerializeAsString();
}

}  // namespace

ReplicaComparer::ReplicaComparer(const Parts& parts)
    : parts_(parts), comparisons_(parts.runtime.domain, "replica comparisons", kComparisonsMax) {}

void ReplicaComparer::RegisterAt(RpcServer& server) {
  server.RegisterDeferred(
      ClusterMethod::kStateHash, MethodName(ClusterMethod::kStateHash),
      [this](const RpcContext&, const Bytes& request, Responder responder) { Answer(request, std::move(responder)); });
}

void ReplicaComparer::Answer(ByteView request, Responder responder) {
  const auto asked = ParseClusterMessage<clusterpb::StateHashRequest>(request);
  const Result<Peer*> peer = asked.ok() ? FindReplica(parts_.store, RegionId(asked->region())) : asked.status();
  if (!peer.ok()) return responder.Complete(peer.status());
  const LogIndex index(asked->index());
  if (index == LogIndex()) {
    return (*peer)->ProposeHash([responder = std::move(responder)](const Result<ApplyOutcome>& outcome) mutable {
      responder.Complete(outcome.ok() ? HashReply(outcome->index, {}) : RpcReply(outcome.status()));
    });
  }
  const Result<StateHash> state = (*peer)->StateHashAt(index);
  responder.Complete(state.ok() ? HashReply(index, *state) : RpcReply(state.status()));
}

void ReplicaComparer::OnHashed(const Peer& peer, LogIndex index) {
  const auto compare = [this, region = peer.region(), index, own = peer.StateHashAt(index).value().hash] {
    Compare(region, index, own);
  };
  if (!comparisons_.TrySpawn(FiberName("compare", HashCombine(peer.region_id().value(), index.value())), compare)) {
    ORRERY_PROBE(parts_.runtime.probes, "region.consistency.not_compared");
  }
}

/// Suspends.
void ReplicaComparer::Compare(const Region& region, LogIndex index, uint64_t own_hash) {
  Runtime& runtime = parts_.runtime;
  std::vector<StoreId> others;
  std::map<uint64_t, size_t> votes = {{own_hash, 0}};
  size_t voters = 0;
  for (const RegionMember& member : region.members) {
    if (member.learner) continue;
    ++voters;
    if (member.life.store == parts_.store.parts().self.store) {
      ++votes[own_hash];
    } else {
      others.push_back(member.life.store);
    }
  }
  const auto is_majority = [voters](const auto& entry) { return 2 * entry.second > voters; };
  const auto count = [&](size_t, const Result<ChecksumResponse>& answer) {
    if (answer.ok()) ++votes[answer->checksum];
    return std::ranges::none_of(votes, is_majority);
  };
  CollectStateHashes(runtime, parts_.rpc, {.region = region.id, .index = index}, others,
                     Deadline::After(runtime.clock.Now(), kComparisonTimeout.Get()), count);
  const auto winner = std::ranges::find_if(votes, is_majority);
  const std::string name = fmt::format("region {} as of entry {}", region.id.value(), index.value());
  if (winner == votes.end()) {
    if (votes.size() == 1) return;
    ORRERY_LOG(runtime.log, LogLevel::kError, "region", "the replicas of {} differ, and no majority agrees", name);
    undecided_.insert(region.id);
  } else if (winner->first == own_hash) {
    ORRERY_PROBE(runtime.probes, "region.consistency.equal");
    undecided_.erase(region.id);
    ++confirmations_;
  } else {
    const Status damage(StatusCode::kCorruption, "the replica of " + name + " " + std::string(kOutvoted));
    parts_.directory.NoteDamage(damage);
    runtime.scheduler.SleepFor(kOutvotedExitDelay);
    runtime.process.Exit(damage);
  }
}

std::set<RegionId> ReplicaComparer::Undecided() const {
  std::set<RegionId> regions = undecided_;
  std::erase_if(regions, [this](RegionId region) { return parts_.store.Find(region) == nullptr; });
  return regions;
}

}  // namespace orrery
