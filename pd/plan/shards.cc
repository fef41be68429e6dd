#include "pd/plan/shards.h"

#include <algorithm>
#include <span>

#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {
namespace {

/// Adds a move for each voter but `except` that is on another shard. False if one has nowhere to go.
bool AddMovesToShard(const Outlook& outlook, const RegionReport& report, uint32_t shard, const RegionMember* except,
                     std::vector<ReplicaMove>& moves) {
  for (const RegionMember& member : report.region.members) {
    const StoreOutlook* const from = outlook.Find(member.life.store);
    if (from == nullptr) return false;
    if (&member == except || member.learner || from->location.shard == shard) continue;
    outlook.Spend(outlook.stores().size());
    const auto sibling = std::ranges::find_if(outlook.stores(), [&](const StoreOutlook& store) {
      return store.location.shard == shard && !store.host.empty() && store.host == from->host &&
             MayTake(outlook, report, store) && std::ranges::count(moves, &store, &ReplicaMove::to) == 0;
    });
    if (sibling == outlook.stores().end()) return false;
    moves.push_back({&member, &*sibling});
  }
  return true;
}

}  // namespace

size_t ShardMismatches(const Outlook& outlook, const std::vector<StoreId>& stores) {
  if (!outlook.view().index().topology().has_shards()) return 0;
  size_t pairs = 0;
  for (size_t i = 0; i < stores.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      const StoreOutlook* const a = outlook.Find(stores[i]);
      const StoreOutlook* const b = outlook.Find(stores[j]);
      pairs += a != nullptr && b != nullptr && a->location.shard != b->location.shard ? 1 : 0;
    }
  }
  return pairs;
}

bool KeepsShardsMatching(const Outlook& outlook, const Region& region, const ReplicaMove& move) {
  if (!outlook.view().index().topology().has_shards()) return true;
  std::vector<StoreId> then = VotersBut(region, move.leaving);
  then.push_back(move.to->life.store);
  return ShardMismatches(outlook, then) <= ShardMismatches(outlook, VotersBut(region, nullptr));
}

std::optional<std::vector<ReplicaMove>> WithMatchingShards(const Outlook& outlook, const RegionReport& report,
                                                           ReplicaMove move) {
  std::vector<ReplicaMove> moves = {move};
  if (KeepsShardsMatching(outlook, report.region, move)) return moves;
  if (!AddMovesToShard(outlook, report, move.to->location.shard, move.leaving, moves)) return std::nullopt;
  return moves;
}

Operator ReplaceAll(const Outlook& outlook, const RegionReport& report, std::vector<ReplicaMove> moves, Purpose purpose,
                    const std::string& why) {
  ORRERY_ASSERT(!moves.empty());
  // The leader last, so that it hands over to a replica that stays.
  std::stable_partition(moves.begin(), moves.end(),
                        [&](const ReplicaMove& move) { return move.leaving->peer != report.leader; });
  const StoreLife first = moves.front().to->life;
  Operator what = Replace(outlook, report, *moves.front().leaving, first, purpose, why);
  for (const ReplicaMove& move : std::span(moves).subspan(1)) {
    what.steps.push_back(AddLearner(move.to->life));
    if (move.leaving->peer == report.leader) what.steps.push_back(TransferLeader(first, move.leaving->life));
    what.steps.push_back(Promote(move.to->life, move.leaving->life));
    what.steps.push_back(Remove(move.leaving->life));
  }
  if (moves.size() == 1) return what;
  what.reason += outlook.view().index().topology().has_shards()
                     ? "; its other replicas follow to shard " + std::to_string(moves[0].to->location.shard)
                     : "; other replicas follow to the peers of " + Name(first.store);
  return what;
}

std::optional<Operator> PlanShards(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  if (ShardMismatches(outlook, VotersBut(report.region, nullptr)) == 0) return std::nullopt;
  if (!IsComplete(outlook, report)) {
    reasons.Add(
        [] { return "Its replicas are on different shards, and move once its leader reports all as caught up."; });
    return std::nullopt;
  }
  std::vector<ReplicaMove> fewest;
  for (const RegionMember& member : report.region.members) {
    std::vector<ReplicaMove> moves;
    if (!AddMovesToShard(outlook, report, outlook.Find(member.life.store)->location.shard, nullptr, moves)) continue;
    if (fewest.empty() || moves.size() < fewest.size()) fewest = std::move(moves);
  }
  if (!fewest.empty() && outlook.Find(report.Leader()->life.store)->sending < MovesPerStore(outlook)) {
    return ReplaceAll(outlook, report, std::move(fewest), Purpose::kRepair, "replicas are on different shards");
  }
  reasons.Add([] { return "Its replicas are on different shards, and no matching ones can take them now."; });
  return std::nullopt;
}

}  // namespace orrery
