#include "pd/requests.h"

#include "api/pd/leader_rank.h"
#include "pd/plan/placement.h"
#include "pd/plan/planner.h"
#include "pd/plan/rules.h"

namespace orrery {
namespace {

Result<const RegionReport*> FindRegion(const ClusterView& view, RegionId region) {
  const RegionReport* report = view.regions().Find(region);
  if (report == nullptr) return Status(StatusCode::kNotFound, "region " + ToString(region) + " is not known");
  if (report->Leader() == nullptr) {
    return Status(StatusCode::kConflict, "the leader of region " + ToString(region) + " has not reported yet");
  }
  return report;
}

/// A store that may hold replicas and lead.
Status CheckStore(const Outlook& outlook, StoreId id) {
  const StoreOutlook* store = outlook.Find(id);
  if (store == nullptr) return Status(StatusCode::kNotFound, Name(id) + " is not known");
  if (!store->is_up) return Status(StatusCode::kConflict, Name(id) + (store->is_low ? " is full" : " is draining"));
  if (!store->is_heard) return Status(StatusCode::kConflict, Name(id) + " does not answer");
  return Status::Ok();
}

Status NoReplica(const Region& region, StoreId store) {
  return Status(StatusCode::kConflict, "region " + ToString(region.id) + " has no voting replica on " + Name(store));
}

const RegionMember* VoterOn(const Region& region, StoreId store) {
  const RegionMember* member = region.MemberOn(store);
  return member != nullptr && !member->learner ? member : nullptr;
}

/// Where a replica on `from` would help to even out how many each store has; nullptr if nowhere.
const StoreOutlook* EmptierThan(const Outlook& outlook, const Region& region, const RegionMember& leaving,
                                const StoreOutlook& from) {
  const StoreOutlook* best = nullptr;
  const Closeness now = outlook.ClosenessOf(VotersBut(region, nullptr));
  for (const StoreOutlook& store : outlook.stores()) {
    if (!store.MayReceive() || region.MemberOn(store.life.store) != nullptr) continue;
    if (store.replicas + 1 >= from.replicas || (best != nullptr && best->replicas <= store.replicas)) continue;
    std::vector<StoreId> then = VotersBut(region, &leaving);
    then.push_back(store.life.store);
    if (outlook.ClosenessOf(then) <= now && KeepsShardsMatching(outlook, region, {&leaving, &store})) best = &store;
  }
  return best;
}

}  // namespace

Result<Operator> RequestSplit(const ClusterView& view, RegionId region, std::vector<Bytes> keys) {
  ORRERY_ASSIGN_OR_RETURN(const RegionReport* report, FindRegion(view, region));
  const Bytes* before = &report->region.begin;
  for (const Bytes& key : keys) {
    if (!report->region.Contains(key)) {
      return Status(StatusCode::kInvalidArgument, "key " + Printable(key) + " is not in " + ToString(report->region));
    }
    if (key <= *before) {
      return Status(StatusCode::kInvalidArgument, "key " + Printable(key) + " would leave a region without keys");
    }
    before = &key;
  }
  return Operator{.region = region,
                  .purpose = Purpose::kRequest,
                  .reason = "is split on request",
                  .steps = {Split(report->region, std::move(keys))}};
}

Result<Operator> RequestTransfer(const ClusterView& view, RegionId region, StoreId to) {
  ORRERY_ASSIGN_OR_RETURN(const RegionReport* report, FindRegion(view, region));
  const UnderWay nothing;
  const Outlook outlook(view, nothing);
  ORRERY_RETURN_IF_ERROR(CheckStore(outlook, to));
  const RegionMember* member = VoterOn(report->region, to);
  if (member == nullptr) return NoReplica(report->region, to);
  const StoreOutlook* from = outlook.Find(report->Leader()->life.store);
  if (const uint32_t rank = outlook.Find(to)->leader_rank; from != nullptr && rank > from->leader_rank) {
    return Status(StatusCode::kConflict,
                  Name(to) + " " + std::string(LeaderRankReason(rank)) + ", and would hand the region back");
  }
  return Operator{.region = region,
                  .purpose = Purpose::kRequest,
                  .reason = "gets another leader on request",
                  .steps = {TransferLeader(member->life)}};
}

Result<Operator> RequestMove(const ClusterView& view, RegionId region, StoreId from, StoreId to) {
  ORRERY_ASSIGN_OR_RETURN(const RegionReport* report, FindRegion(view, region));
  const UnderWay nothing;
  const Outlook outlook(view, nothing);
  ORRERY_RETURN_IF_ERROR(CheckStore(outlook, to));
  const RegionMember* leaving = VoterOn(report->region, from);
  if (leaving == nullptr) return NoReplica(report->region, from);
  if (VoterOn(report->region, to) != nullptr) {
    return Status(StatusCode::kConflict, "region " + ToString(region) + " has a replica on " + Name(to) + " already");
  }
  if (outlook.Find(to)->is_low) return Status(StatusCode::kConflict, Name(to) + " is full");
  if (outlook.Find(to)->leader_rank == kUnreachableRank) {
    return Status(StatusCode::kConflict, Name(to) + " " + std::string(LeaderRankReason(kUnreachableRank)));
  }
  if (outlook.SharesHost(*outlook.Find(to), VotersBut(report->region, leaving))) {
    return Status(StatusCode::kConflict, Name(to) + " is on the host of another replica");
  }
  return Replace(outlook, *report, *leaving, outlook.Find(to)->life, Purpose::kRequest, "somebody asked for it");
}

Result<Operator> RequestScatter(const ClusterView& view, const UnderWay& under_way, RegionId region) {
  ORRERY_ASSIGN_OR_RETURN(const RegionReport* report, FindRegion(view, region));
  const Outlook outlook(view, under_way);
  const RegionMember* fullest = nullptr;
  const RegionMember* idlest = nullptr;  // Of those that may lead.
  for (const RegionMember& member : report->region.members) {
    const StoreOutlook* store = outlook.Find(member.life.store);
    if (member.learner || store == nullptr || outlook.HealthOf(*report, member) != Health::kGood) continue;
    if (fullest == nullptr || store->replicas > outlook.Find(fullest->life.store)->replicas) fullest = &member;
    if (!store->TakesLeaders() || report->IsPending(member.peer)) continue;
    if (idlest == nullptr || store->leaders < outlook.Find(idlest->life.store)->leaders) idlest = &member;
  }
  Operator what{.region = region, .purpose = Purpose::kRequest, .reason = "is scattered on request", .scatters = true};
  if (fullest != nullptr) {
    const StoreOutlook& from = *outlook.Find(fullest->life.store);
    const StoreOutlook* to = EmptierThan(outlook, report->region, *fullest, from);
    if (to != nullptr) {
      what.steps = Replace(outlook, *report, *fullest, to->life, Purpose::kRequest, "").steps;
      return what;
    }
  }
  const StoreOutlook* leads = outlook.Find(report->Leader()->life.store);
  if (idlest != nullptr && leads != nullptr && outlook.Find(idlest->life.store)->leaders + 1 < leads->leaders) {
    what.steps = {TransferLeader(idlest->life)};
  }
  return what;
}

Result<Operator> RequestMerge(const ClusterView& view, RegionId region) {
  if (!view.may_merge()) return Status(StatusCode::kConflict, "merges need cluster version 2: see ctl upgrade");
  ORRERY_ASSIGN_OR_RETURN(const RegionReport* source, FindRegion(view, region));
  if (!MayMergeAt(source->region.end)) {
    return Status(StatusCode::kInvalidArgument,
                  "region " + ToString(region) +
                      " has no next region with data of its kind; a region is merged into the next one");
  }
  const RegionReport* target = view.regions().FindByKey(source->region.end);
  const UnderWay nothing;
  const Outlook outlook(view, nothing);
  if (target == nullptr || !IsSettled(outlook, *source) || !IsSettled(outlook, *target)) {
    return Status(StatusCode::kUnavailable, "both regions need all their replicas, alive and up to date");
  }
  std::optional<Operator> next = NextMergeStep(outlook, *source, *target, Purpose::kRequest);
  if (next) return *std::move(next);
  return Status(StatusCode::kConflict, "the replicas of the two regions cannot be brought to the same stores");
}

}  // namespace orrery
