#include <algorithm>
#include <set>
#include <utility>

#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {
namespace {

/// Two stores may differ by so many leaders: by one, or by 2 % where there are many, so that each split does not set
/// off a transfer.
uint32_t Tolerance(const Outlook& outlook) {
  const size_t regions = outlook.view().regions().size();
  return 1 + static_cast<uint32_t>(regions / std::max<size_t>(outlook.stores().size(), 1) / 50);
}

bool CouldLead(const Outlook& outlook, const RegionReport& report, const RegionMember& member) {
  if (member.learner || report.IsPending(member.peer)) return false;
  return outlook.HealthOf(report, member) == Health::kGood && outlook.Find(member.life.store)->TakesLeaders();
}

bool AreEven(const Outlook& outlook) {
  uint32_t least = UINT32_MAX;
  uint32_t most = 0;
  for (const StoreOutlook& store : outlook.stores()) {
    if (!store.TakesLeaders()) continue;
    least = std::min(least, store.leaders);
    most = std::max(most, store.leaders);
  }
  return most <= least || most - least <= Tolerance(outlook);
}

/// Finds the stores that can hand the leadership of a region to one that leads fewer.
class Ways {
 public:
  struct Hop {
    const StoreOutlook* from;
    const StoreOutlook* to;
    RegionId region;
  };

  explicit Ways(Outlook& outlook)
      : outlook_(outlook), tolerance_(Tolerance(outlook)), is_dead_end_(outlook.stores().size()) {
    for (const StoreOutlook& store : outlook.stores()) Enter(store);
  }

  /// The next hand-over. A store with too many leaders may have no region in common with one that has too few, but both
  /// with a third: then that one gives first, and is given to afterwards. Nothing if no such chain is left.
  std::optional<Hop> Next() {
    for (; !givers_.empty() && !takers_.empty(); givers_.erase(givers_.begin())) {
      const StoreOutlook& source = *outlook_.Find(givers_.begin()->second);
      if (source.leaders <= takers_.begin()->first + tolerance_) break;
      if (const std::optional<Hop> hop = LastHopFrom(source)) return hop;
    }
    return std::nullopt;
  }

  void Order(const Hop& hop, std::string reason) {
    for (const StoreOutlook* store : {hop.from, hop.to}) {
      givers_.erase({-int64_t{store->leaders}, store->life.store});
      takers_.erase({store->leaders, store->life.store});
    }
    outlook_.Add(Operator{.region = hop.region,
                          .purpose = Purpose::kBalance,
                          .reason = std::move(reason),
                          .steps = {TransferLeader(hop.to->life, hop.from->life)}});
    Enter(*hop.from);
    Enter(*hop.to);
  }

 private:
  using Followers = std::vector<std::pair<StoreId, RegionId>>;

  void Enter(const StoreOutlook& store) {
    if (!store.TakesLeaders()) return;
    givers_.emplace(-int64_t{store.leaders}, store.life.store);
    const RegionIndex::Holdings& holdings = outlook_.view().index().Of(store.life.store);
    if (holdings.replicas > holdings.leaders) takers_.emplace(store.leaders, store.life.store);
  }

  const Followers& FollowersOf(const StoreOutlook& store) const {
    return outlook_.view().index().Of(store.life.store).followers;
  }

  /// Whether the region's leader could hand it to `to` now.
  bool MayCarry(RegionId region, StoreId to) const {
    if (outlook_.OperatorOf(region) != nullptr) return false;
    const RegionReport& report = outlook_.ReportOf(region);
    return outlook_.LoadOf(report) == 0 &&  // PlanHot places the others.
           CouldLead(outlook_, report, *report.Leader()) && CouldLead(outlook_, report, *report.region.MemberOn(to));
  }

  /// From `from` to the store with the fewest leaders among those that have clearly fewer than `source`.
  std::optional<Hop> DirectHop(const StoreOutlook& from, const StoreOutlook& source) const {
    const Followers& followers = FollowersOf(from);
    for (const auto& [leaders, to] : takers_) {
      if (leaders + tolerance_ >= source.leaders) break;
      outlook_.Spend(1);
      auto at = std::ranges::upper_bound(followers, to, {}, &Followers::value_type::first);
      while (at != followers.begin() && (--at)->first == to) {
        outlook_.Spend(1);
        if (MayCarry(at->second, to)) return Hop{.from = &from, .to = outlook_.Find(to), .region = at->second};
      }
    }
    return std::nullopt;
  }

  /// Breadth first, so the chain is as short as can be.
  std::optional<Hop> LastHopFrom(const StoreOutlook& source) {
    if (is_dead_end_[outlook_.PlaceOf(source.life.store)]) return std::nullopt;
    if (const std::optional<Hop> hop = DirectHop(source, source)) return hop;
    std::vector<bool> seen = is_dead_end_;
    seen[outlook_.PlaceOf(source.life.store)] = true;
    std::vector<const StoreOutlook*> reached{&source};
    // Only these can lie within a chain; the others end it.
    const auto links = static_cast<size_t>(std::ranges::count_if(outlook_.stores(), [&](const StoreOutlook& store) {
      return store.TakesLeaders() && store.leaders + tolerance_ >= source.leaders;
    }));
    outlook_.Spend(outlook_.stores().size());
    for (size_t next = 0; next < reached.size() && reached.size() < links; ++next) {
      for (const auto& [to, region] : FollowersOf(*reached[next])) {
        const size_t place = outlook_.PlaceOf(to);
        if (place == seen.size() || seen[place]) continue;
        const StoreOutlook& store = outlook_.stores()[place];
        if (!store.TakesLeaders() || !MayCarry(region, to)) continue;
        if (const std::optional<Hop> hop = DirectHop(store, source)) return hop;
        seen[place] = true;
        reached.push_back(&store);
      }
    }
    // Later sources lead no more than this one, so these stores are of no use to them either.
    is_dead_end_ = std::move(seen);
    return std::nullopt;
  }

  Outlook& outlook_;
  const uint32_t tolerance_;
  std::set<std::pair<int64_t, StoreId>> givers_;   // The most leaders first.
  std::set<std::pair<uint32_t, StoreId>> takers_;  // The fewest first.
  std::vector<bool> is_dead_end_;                  // By place in the outlook.
};

std::string Leads(const StoreOutlook& store) {
  return Name(store.life.store) + " leads " + std::to_string(store.leaders);
}

}  // namespace

void PlanLeaders(Outlook& outlook) {
  const PdConfig& config = outlook.view().config();
  if (!config.balance_leaders || outlook.leader_moves() >= config.leader_moves || AreEven(outlook)) return;
  Ways ways(outlook);
  const uint64_t limit = outlook.steps() + kStepsPerRule;
  while (outlook.leader_moves() < config.leader_moves && outlook.steps() < limit) {
    const std::optional<Ways::Hop> hop = ways.Next();
    if (!hop) return;
    ways.Order(*hop, "balance of leaders: " + Leads(*hop->from) + ", " + Leads(*hop->to));
  }
}

void ExplainLeader(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  if (!outlook.view().config().balance_leaders) return reasons.Add([] { return "Leaders are not balanced."; });
  reasons.Add([&] {
    std::string text = "Its leader stays: " + Leads(*outlook.Find(report.Leader()->life.store));
    for (const RegionMember& member : report.region.members) {
      if (member.peer != report.leader && CouldLead(outlook, report, member)) {
        text += ", " + Leads(*outlook.Find(member.life.store));
      }
    }
    return text + "; a difference of " + std::to_string(Tolerance(outlook)) + " is left alone.";
  });
}

}  // namespace orrery
