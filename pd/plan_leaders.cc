#include <algorithm>
#include <deque>

#include "pd/placement.h"
#include "pd/rules.h"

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

/// Which store can hand the leadership of which regions to which other store.
class Ways {
 public:
  explicit Ways(const Outlook& outlook)
      : outlook_(outlook), count_(outlook.stores().size()), regions_(count_ * count_) {
    for (const auto& [id, report] : outlook.view().regions().by_id()) {
      const RegionMember* leader = report.Leader();
      if (leader == nullptr || outlook.OperatorOf(id) != nullptr || !CouldLead(outlook, report, *leader)) continue;
      if (outlook.LoadOf(report) > 0) continue;  // PlanHot places it.
      for (const RegionMember& member : report.region.members) {
        if (member.peer == leader->peer || !CouldLead(outlook, report, member)) continue;
        Between(PlaceOf(leader->life.store), PlaceOf(member.life.store)).push_back(id);
      }
    }
  }

  struct Hop {
    size_t from;
    size_t to;
    RegionId region;
  };

  /// The next hand-over. A store with too many leaders may have no region in common with one that has too few, but both
  /// with a third: then that one gives first, and is given to afterwards. Nothing if no such chain is left.
  std::optional<Hop> Next(uint32_t tolerance) {
    std::vector<size_t> sources(count_);
    for (size_t i = 0; i < count_; ++i) sources[i] = i;
    std::stable_sort(sources.begin(), sources.end(), [this](size_t a, size_t b) { return Leaders(a) > Leaders(b); });
    for (const size_t source : sources) {
      if (Leaders(source) <= Leaders(sources.back()) + tolerance) break;
      if (const std::optional<Hop> hop = LastHopFrom(source, tolerance)) return hop;
    }
    return std::nullopt;
  }

 private:
  uint32_t Leaders(size_t place) const { return outlook_.stores()[place].leaders; }
  size_t PlaceOf(StoreId store) const { return static_cast<size_t>(outlook_.Find(store) - outlook_.stores().data()); }
  std::vector<RegionId>& Between(size_t from, size_t to) { return regions_[from * count_ + to]; }

  /// A region without an operator that `from` leads and `to` could lead; invalid if there is none.
  RegionId Carrier(size_t from, size_t to) {
    std::vector<RegionId>& regions = Between(from, to);
    while (!regions.empty() && outlook_.OperatorOf(regions.back()) != nullptr) regions.pop_back();
    return regions.empty() ? RegionId() : regions.back();
  }

  /// Breadth first, so the chain is as short as can be.
  std::optional<Hop> LastHopFrom(size_t source, uint32_t tolerance) {
    std::vector<bool> seen(count_);
    std::deque<size_t> next{source};
    seen[source] = true;
    for (; !next.empty(); next.pop_front()) {
      const size_t from = next.front();
      for (size_t to = 0; to < count_; ++to) {
        const RegionId region = seen[to] ? RegionId() : Carrier(from, to);
        if (!region.valid()) continue;
        if (Leaders(to) + tolerance < Leaders(source)) return Hop{.from = from, .to = to, .region = region};
        seen[to] = true;
        next.push_back(to);
      }
    }
    return std::nullopt;
  }

  const Outlook& outlook_;
  const size_t count_;
  std::vector<std::vector<RegionId>> regions_;
};

std::string Leads(const StoreOutlook& store) {
  return Name(store.life.store) + " leads " + std::to_string(store.leaders);
}

}  // namespace

void PlanLeaders(Outlook& outlook) {
  const PdConfig& config = outlook.view().config();
  if (!config.balance_leaders || outlook.leader_moves() >= config.leader_moves || AreEven(outlook)) return;
  Ways ways(outlook);
  while (outlook.leader_moves() < config.leader_moves) {
    const std::optional<Ways::Hop> hop = ways.Next(Tolerance(outlook));
    if (!hop) return;
    const StoreOutlook& from = outlook.stores()[hop->from];
    const StoreOutlook& to = outlook.stores()[hop->to];
    outlook.Add(Operator{.region = hop->region,
                         .purpose = Purpose::kBalance,
                         .reason = "balance of leaders: " + Leads(from) + ", " + Leads(to),
                         .steps = {TransferLeader(to.life, from.life)}});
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
