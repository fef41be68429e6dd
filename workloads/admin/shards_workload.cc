#include "workloads/admin/shards_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/pd/labels.h"
#include "api/pd/pd_admin_api.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr OperationKind kShardsMix[] = {OperationKind::kScatter};
constexpr Duration kShardsLookPause = milliseconds(500);
constexpr Duration kShardsProgressTimeout = seconds(10);
/// For so long the placement driver may count a store as absent that has come back.
constexpr Duration kShardsFaultMemory = seconds(20);

const std::string& ShardNumber(const ClusterObserver& cluster, StoreId store) {
  return cluster.configuration().stores.at(store).labels.at(kShardLabel);
}

const std::string& MachineOf(const ClusterObserver& cluster, StoreId store) {
  return cluster.configuration().stores.at(store).labels.at("host");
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

/// What is missing or extra in the placement of the region, in words; empty if nothing is.
std::string Misplacement(const ClusterObserver& cluster, const PdOverview& overview, const Region& region) {
  if (HasNeedlessMismatch(cluster, overview, region)) return ToString(region) + " stays on different shards";
  std::set<std::string> machines;
  for (const RegionMember& member : region.members) machines.insert(MachineOf(cluster, member.life.store));
  const bool has_spare = std::ranges::any_of(overview.stores, [&](const StoreOverview& store) {
    return store.condition() == StoreCondition::kUp && !machines.contains(MachineOf(cluster, store.store));
  });
  const uint32_t wanted = cluster.configuration().replicas;
  if (region.members.size() > wanted) return ToString(region) + " keeps too many replicas";
  return machines.size() < wanted && has_spare ? ToString(region) + " stays on too few machines" : "";
}

std::set<StoreId> StoresOf(const Region& region) {
  std::set<StoreId> stores;
  for (const RegionMember& member : region.members) stores.insert(member.life.store);
  return stores;
}

/// What `ctl region why` says, on a line of its own; empty if it does not answer. Suspends.
std::string ReasonsOfPlacement(WorkloadClient& client, RegionId region) {
  const Deadline soon = Deadline::After(client.runtime.clock.Now(), kShardsLookPause);
  const auto why = client.pd->Call<Sentences>(PdAdminMethod::kWhy, EncodePd(region.value()), soon);
  return why.ok() ? fmt::format("\nThe placement driver says: {}", fmt::join(why->sentences, " ")) : "";
}

/// The leader that has acknowledged a move has an operator for it, which is under way or has ended. Suspends.
Status CheckMoveWasOrdered(WorkloadClient& client, RegionId region, uint64_t id, uint64_t elections,
                           Deadline deadline) {
  const StoreId leader = client.pd->believed_leader();
  const Result<OperatorList> list = client.pd->Call<OperatorList>(PdAdminMethod::kOperators, Bytes(), deadline);
  ORRERY_RETURN_IF_ERROR(list.status());
  if (client.observer->Elections() != elections || client.pd->believed_leader() != leader) return Status::Ok();
  ORRERY_PROBE(client.runtime.probes, "workload.shards.move_checked");
  const auto found = std::ranges::find(list->operators, id, &OperatorOverview::id);
  return Require(found != list->operators.end() && found->region == region,
                 "a move of region " + ToString(region) + " was acknowledged, but it has no such operator");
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
  const uint64_t elections = step.cluster.Elections();
  const Result<uint64_t> id = step.client.pd->Call<uint64_t>(PdMethod::kChangeRegion, EncodePd(wish), step.deadline);
  if (id.ok()) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.shards.moved");
    return CheckMoveWasOrdered(step.client, region.id, *id, elections, step.deadline);
  }
  Status asked = id.status();
  const StatusCode code = asked.code();
  if (code != StatusCode::kConflict && code != StatusCode::kNotFound && code != StatusCode::kAlreadyExists)
    return asked;
  return MayRefuseMove(step.cluster, region, wish.to) ? step.client.Explain(RefusalCause::kConflict, asked)
                                                      : AsFailure(asked);
}

Status ShardsWorkload::CheckFinalState(Step& step) {
  Runtime& runtime = step.client.runtime;
  Deadline deadline = step.deadline;
  std::set<std::pair<RegionId, std::set<StoreId>>> reached;
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, step.client.pd->Overview(deadline));
    std::vector<std::string> faults;
    RegionId first;
    const size_t reached_before = reached.size();
    for (const RegionOverview& each : overview.regions) {
      std::string fault = Misplacement(step.cluster, overview, each.region);
      if (fault.empty()) {
        reached.emplace(each.region.id, StoresOf(each.region));
        continue;
      }
      if (faults.empty()) first = each.region.id;
      faults.push_back(std::move(fault));
    }
    if (overview.regions.size() != step.cluster.regions().size()) {
      faults.insert(faults.begin(), "the placement driver keeps listing other regions");
    }
    if (faults.empty()) return Status::Ok();
    // Only a few regions move at a time, so many take long, and balancing begins the next move as one ends. The check
    // waits while regions arrive at right places that are new to them. Moves back and forth soon run out of those.
    const Instant now = runtime.clock.Now();
    if (reached.size() > reached_before) deadline = std::max(deadline, Deadline::After(now, kShardsProgressTimeout));
    if (deadline.PassedAt(now + 2 * kShardsLookPause))
      return Require(false, faults.front() + ReasonsOfPlacement(step.client, first));
    runtime.scheduler.SleepFor(kShardsLookPause);
  }
}

}  // namespace orrery
