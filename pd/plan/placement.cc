#include "pd/plan/placement.h"

#include <algorithm>
#include <tuple>

namespace orrery {
namespace {

/// How far a store may be filled.
enum class Filling : uint8_t { kToFullPercent, kRefill };

/// A store that is being rebuilt may have been beyond full_percent before, and must be able to get that far again.
bool MayRefill(const Outlook& outlook, const RegionReport& report, const StoreOutlook& store) {
  const StoreReport& own = outlook.view().stores().at(store.life.store).report;
  const double kept_free = static_cast<double>(own.capacity_bytes) * (100 - outlook.view().config().full_percent) / 100;
  const bool has_learner = report.region.MemberOn(store.life.store) != nullptr;
  return own.refilling && (has_learner || store.room + kept_free >= static_cast<double>(report.size_bytes));
}

/// Why the store cannot get a replica at all; nullptr if it can. A learner that is there already may stay.
const char* Obstacle(const Outlook& outlook, const RegionReport& report, const std::vector<StoreId>& staying,
                     const StoreOutlook& store, Filling filling = Filling::kToFullPercent) {
  const RegionMember* member = report.region.MemberOn(store.life.store);
  if (member != nullptr && (!member->learner || member->life != store.life)) return "has one already";
  if (store.is_low) return "is full";
  if (!store.is_up) return "is draining";
  if (!store.is_heard) return "is silent";
  if (store.is_slow) return "has a slow disk";
  if (store.is_in_doubt) return "has an address that other stores have not reached";
  if (outlook.SharesHost(store, staying)) return "is on the host of another replica";
  if (filling == Filling::kRefill && MayRefill(outlook, report, store)) return nullptr;
  return store.is_full || (member == nullptr && !store.HasRoomFor(report)) ? "is full" : nullptr;
}

std::string Obstacles(const Outlook& outlook, const RegionReport& report, const RegionMember* leaving) {
  std::string text;
  for (const StoreOutlook& store : outlook.stores()) {
    const char* obstacle = Obstacle(outlook, report, VotersBut(report.region, leaving), store);
    if (obstacle != nullptr) text += (text.empty() ? "" : ", ") + Name(store.life.store) + " " + obstacle;
  }
  return text;
}

struct Candidate {
  const StoreOutlook* store = nullptr;
  Closeness closeness{};
  bool is_learner = false;
  size_t shard_mismatches = 0;

  auto Rank() const {
    return std::make_tuple(closeness, !is_learner, shard_mismatches, store->Fill(), store->life.store);
  }
};

/// Those that may receive, where replicas would stand least closely together.
std::vector<Candidate> Candidates(const Outlook& outlook, const RegionReport& report, const RegionMember* leaving,
                                  Filling filling) {
  const std::vector<StoreId> staying = VotersBut(report.region, leaving);
  std::vector<StoreId> with = staying;
  with.emplace_back();
  std::vector<Candidate> candidates;
  for (const StoreOutlook& store : outlook.stores()) {
    const RegionMember* member = report.region.MemberOn(store.life.store);
    if (Obstacle(outlook, report, staying, store, filling) != nullptr) continue;
    with.back() = store.life.store;
    const Closeness closeness = outlook.ClosenessOf(with);
    if (!candidates.empty() && closeness > candidates.front().closeness) continue;
    if (!candidates.empty() && closeness < candidates.front().closeness) candidates.clear();
    candidates.push_back({.store = &store,
                          .closeness = closeness,
                          .is_learner = member != nullptr,
                          .shard_mismatches = ShardMismatches(outlook, with)});
  }
  outlook.Spend(outlook.stores().size());
  return candidates;
}

Operator ToOperator(const RegionReport& report, Purpose purpose, std::string reason, std::vector<Step> steps) {
  return Operator{
      .region = report.region.id, .purpose = purpose, .reason = std::move(reason), .steps = std::move(steps)};
}

}  // namespace

std::string Name(StoreId store) {
  return "store " + ToString(store);
}

std::vector<StoreId> VotersBut(const Region& region, const RegionMember* leaving) {
  std::vector<StoreId> stores;
  for (const RegionMember& member : region.members) {
    if (!member.learner && (leaving == nullptr || member.peer != leaving->peer)) stores.push_back(member.life.store);
  }
  return stores;
}

Census Count(const Outlook& outlook, const RegionReport& report) {
  Census census;
  for (const RegionMember& member : report.region.members) {
    if (member.learner) {
      ++census.learners;
      continue;
    }
    ++census.voters;
    if (outlook.HealthOf(report, member) == Health::kGood) ++census.good_voters;
  }
  return census;
}

std::optional<StoreLife> ChoosePlace(const Outlook& outlook, const RegionReport& report, const RegionMember* leaving,
                                     uint32_t moves, Reasons& reasons) {
  std::vector<Candidate> candidates = Candidates(outlook, report, leaving, Filling::kToFullPercent);
  if (candidates.empty() && leaving == nullptr) candidates = Candidates(outlook, report, leaving, Filling::kRefill);
  if (candidates.empty()) {
    reasons.Add([&] { return "No store can take another replica: " + Obstacles(outlook, report, leaving) + "."; });
    return std::nullopt;
  }
  const RegionMember* leader = report.Leader();
  const StoreOutlook* sender = leader == nullptr ? nullptr : outlook.Find(leader->life.store);
  const bool may_send = sender != nullptr && sender->sending < moves;
  const Candidate* best = nullptr;
  for (const Candidate& candidate : candidates) {
    if (!candidate.is_learner && (!may_send || candidate.store->arriving >= moves)) continue;
    if (best == nullptr || candidate.Rank() < best->Rank()) best = &candidate;
  }
  if (best != nullptr) return best->store->life;
  reasons.Add([&] {
    const StoreId first = std::ranges::min(candidates, {}, &Candidate::Rank).store->life.store;
    return "Its new replica must wait: " + Name(first) + ", which shall take it, or " +
           (sender == nullptr ? "its leader" : Name(sender->life.store)) +
           ", which shall send it, is busy with others.";
  });
  return std::nullopt;
}

bool IsSettled(const Outlook& outlook, const RegionReport& report) {
  return !outlook.IsBusy(report.region.id) && IsComplete(outlook, report);
}

bool IsComplete(const Outlook& outlook, const RegionReport& report) {
  const Census census = Count(outlook, report);
  return report.Leader() != nullptr && report.pending.empty() && census.learners == 0 &&
         census.voters == outlook.view().replicas() && census.good_voters == census.voters;
}

uint32_t MovesPerStore(const Outlook& outlook) {
  return (outlook.view().config().moves_per_store + 1) / 2;
}

bool MayTake(const Outlook& outlook, const RegionReport& report, const StoreOutlook& to) {
  return to.MayReceive() && to.HasRoomFor(report) && report.region.MemberOn(to.life.store) == nullptr &&
         to.arriving < MovesPerStore(outlook);
}

std::optional<std::vector<ReplicaMove>> FindMoves(const Outlook& outlook, const RegionReport& report, StoreId from,
                                                  const StoreOutlook& to) {
  if (!MayTake(outlook, report, to) || outlook.Find(report.Leader()->life.store)->sending >= MovesPerStore(outlook)) {
    return std::nullopt;
  }
  const RegionMember* const leaving = report.region.MemberOn(from);
  std::vector<StoreId> then = VotersBut(report.region, leaving);
  if (outlook.SharesHost(to, then)) return std::nullopt;
  then.push_back(to.life.store);
  if (outlook.ClosenessOf(then) > outlook.ClosenessOf(VotersBut(report.region, nullptr))) return std::nullopt;
  return WithMatchingShards(outlook, report, {leaving, &to});
}

const RegionMember* ChooseLeader(const Outlook& outlook, const RegionReport& report, const RegionMember& leaving) {
  const RegionMember* best = nullptr;
  for (const RegionMember& member : report.region.members) {
    if (member.peer == leaving.peer || member.learner || report.IsPending(member.peer)) continue;
    if (outlook.HealthOf(report, member) != Health::kGood) continue;
    const auto rank = [&outlook](const RegionMember& one) {
      const StoreOutlook* store = outlook.Find(one.life.store);
      return std::make_tuple(store->is_slow, store->is_low, !store->is_up, store->leader_rank, store->leaders,
                             one.life.store);
    };
    if (best == nullptr || rank(member) < rank(*best)) best = &member;
  }
  return best;
}

Operator Replace(const Outlook& outlook, const RegionReport& report, const RegionMember& leaving, StoreLife place,
                 Purpose purpose, const std::string& why) {
  std::vector<Step> steps{AddLearner(place)};
  const bool leads = leaving.peer == report.leader;
  const RegionMember* successor = leads ? ChooseLeader(outlook, report, leaving) : nullptr;
  if (leads && successor == nullptr) {
    // Nobody else can lead before the new replica can.
    steps.push_back(Promote(place));
    steps.push_back(TransferLeader(place, leaving.life));
  } else {
    if (leads) steps.push_back(TransferLeader(successor->life, leaving.life));
    steps.push_back(Promote(place, leaving.life));
  }
  steps.push_back(Remove(leaving.life));
  // The successor would hand over by itself, but only after seconds.
  const auto rank_of = [&outlook](StoreLife life) { return outlook.Find(life.store)->leader_rank; };
  if (successor != nullptr && rank_of(place) < rank_of(successor->life)) {
    steps.push_back(TransferLeader(place, successor->life));
  }
  return ToOperator(report, purpose, "moves from " + Name(leaving.life.store) + " to " + Name(place.store) + ": " + why,
                    std::move(steps));
}

std::optional<Operator> TakeAway(const Outlook& outlook, const RegionReport& report, const RegionMember& leaving,
                                 const std::string& why, Reasons& reasons) {
  const Census census = Count(outlook, report);
  const bool is_good_voter = !leaving.learner && outlook.HealthOf(report, leaving) == Health::kGood;
  if (is_good_voter && census.good_voters - 1 <= (census.voters - 1) / 2) {
    reasons.Add([&] { return "The replica on " + Name(leaving.life.store) + " is needed for a majority."; });
    return std::nullopt;
  }
  std::vector<Step> steps;
  if (leaving.peer == report.leader) {
    const RegionMember* successor = ChooseLeader(outlook, report, leaving);
    if (successor == nullptr) {
      reasons.Add([&] { return "The replica on " + Name(leaving.life.store) + " leads, and nobody else can."; });
      return std::nullopt;
    }
    steps.push_back(TransferLeader(successor->life, leaving.life));
  }
  steps.push_back(Remove(leaving.life));
  return ToOperator(report, Purpose::kRepair, "leaves " + Name(leaving.life.store) + ": " + why, std::move(steps));
}

}  // namespace orrery
