#include "workloads/admin/shards_workload.h"

#include <algorithm>

#include "api/labels.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr OperationKind kShardsMix[] = {OperationKind::kScatter};
constexpr Duration kShardsLookPause = milliseconds(500);
/// For so long the placement driver may count a store as absent that has come back.
constexpr Duration kShardsFaultMemory = seconds(20);

const std::string& ShardNumber(const ClusterObserver& cluster, StoreId store) {
  return cluster.configuration().stores.at(store).labels.at(kShardLabel);
}

/// The other shard of its machine; invalid if there is none.
StoreId SiblingOf(const ClusterObserver& cluster, StoreId store) {
  const auto& stores = cluster.configuration().stores;
  for (const auto& [id, other] : stores) {
    if (id != store && other.labels.at("host") == stores.at(store).labels.at("host")) return id;
  }
  return {};
}

/// Whether its replicas are on different shards, although those of one number could move to the other.
bool HasNeedlessMismatch(const ClusterObserver& cluster, const PdOverview& overview, const Region& region) {
  const auto is_up = [&](StoreId id) {
    const auto store = std::ranges::find(overview.stores, id, &StoreOverview::store);
    return store != overview.stores.end() && store->condition() == StoreCondition::kUp;
  };
  return std::ranges::any_of(region.members, [&](const RegionMember& model) {
    size_t moves = 0;
    for (const RegionMember& member : region.members) {
      if (ShardNumber(cluster, member.life.store) == ShardNumber(cluster, model.life.store)) continue;
      const StoreId sibling = SiblingOf(cluster, member.life.store);
      if (!is_up(sibling) || region.MemberOn(sibling) != nullptr) return false;
      ++moves;
    }
    return moves > 0;
  });
}

/// Whether the region is being moved or has changed, or a fault may make the placement driver distrust a store.
bool MayRefuseMove(const ClusterObserver& cluster, const Region& drawn, StoreId to) {
  const auto present = cluster.regions().find(drawn.id);
  return present == cluster.regions().end() || present->second.epoch != drawn.epoch || drawn.MemberOn(to) != nullptr ||
         drawn.members.size() != cluster.configuration().replicas ||
         cluster.LongestCalm(kShardsFaultMemory) < kShardsFaultMemory;
}

}  // namespace

Operation ShardsWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kShardsMix, random);
}

Status ShardsWorkload::Perform(Step& step) {
  const Region region = DrawRegion(step.cluster, step.draw);
  if (region.members.empty()) return step.client.Skip("there is no region yet");
  const StoreId from = region.members[step.draw.Below(region.members.size())].life.store;
  const RegionWish wish{.kind = RegionWish::Kind::kMove,
                        .region = region.id,
                        .from = from,
                        .to = SiblingOf(step.cluster, from),
                        .keys = {}};
  Status asked = step.client.pd->ChangeRegion(wish, step.deadline);
  if (asked.ok()) ORRERY_PROBE(step.client.runtime.probes, "workload.shards.moved");
  const StatusCode code = asked.code();
  if (code != StatusCode::kConflict && code != StatusCode::kNotFound && code != StatusCode::kAlreadyExists)
    return asked;
  return MayRefuseMove(step.cluster, region, wish.to) ? step.client.Explain(RefusalCause::kConflict, asked)
                                                      : AsFailure(asked);
}

Status ShardsWorkload::CheckFinalState(Step& step) {
  Runtime& runtime = step.client.runtime;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, step.client.pd->Overview(step.deadline));
    const auto found = std::ranges::find_if(overview.regions, [&](const RegionOverview& each) {
      return HasNeedlessMismatch(step.cluster, overview, each.region);
    });
    if (found == overview.regions.end()) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(Require(!step.deadline.PassedAt(runtime.clock.Now() + 2 * kShardsLookPause),
                                   ToString(found->region) + " stays on different shards"));
    runtime.scheduler.SleepFor(kShardsLookPause);
  }
}

}  // namespace orrery
