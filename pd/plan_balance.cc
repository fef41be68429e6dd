#include <algorithm>

#include "pd/placement.h"
#include "pd/rules.h"

namespace orrery {
namespace {

double Average(double sum, size_t count) {
  return sum / static_cast<double>(std::max<size_t>(count, 1));
}

/// A move must leave the stores apart by this, in the same order: so a region may grow by half, or a store by 2 %,
/// before anything moves back.
double Margin(const Outlook& outlook) {
  double fill = 0;
  for (const StoreOutlook& store : outlook.stores()) fill += store.Fill();
  return std::max(Average(outlook.weight(), outlook.view().regions().size()) / 2,
                  Average(fill, outlook.stores().size()) / 50);
}

bool IsWorthwhile(const StoreOutlook& from, const StoreOutlook& to, double weight, double margin) {
  return from.Fill() - weight / from.share >= to.Fill() + weight / to.share + margin;
}

class Balancer {
 public:
  explicit Balancer(Outlook& outlook)
      : outlook_(outlook), margin_(Margin(outlook)), moves_(MovesPerStore(outlook)), on_(outlook.stores().size()) {}

  /// Orders one move, from as full to as empty a store as possible. False if there is none.
  bool MoveOne() {
    std::vector<const StoreOutlook*> order;
    for (const StoreOutlook& store : outlook_.stores()) order.push_back(&store);
    std::stable_sort(order.begin(), order.end(),
                     [](const StoreOutlook* a, const StoreOutlook* b) { return a->Fill() > b->Fill(); });
    const StoreOutlook* first = outlook_.stores().data();
    for (const StoreOutlook* from : order) {
      if (!from->MayLead()) continue;
      for (auto to = order.rbegin(); to != order.rend() && IsWorthwhile(*from, **to, 0, margin_); ++to) {
        if (!(*to)->MayReceive() || (*to)->arriving >= moves_) continue;
        const auto pair = static_cast<size_t>(from - first) * order.size() + static_cast<size_t>(*to - first);
        if (!exhausted_.empty() && exhausted_[pair]) continue;
        const RegionReport* report = Choose(*from, **to);
        if (report == nullptr) {
          exhausted_.resize(order.size() * order.size());
          exhausted_[pair] = true;
          continue;
        }
        Move(*report, *from, **to);
        return true;
      }
    }
    return false;
  }

 private:
  /// The region to move, rather one that `from` does not lead; nullptr if there is none.
  const RegionReport* Choose(const StoreOutlook& from, const StoreOutlook& to) {
    const RegionReport* best = nullptr;
    for (const RegionReport* report : On(from)) {
      const bool leads = report->Leader()->life == from.life;
      if ((best != nullptr && leads) || !ShouldMove(*report, from, to)) continue;
      best = report;
      if (!leads) break;
    }
    return best;
  }

  bool ShouldMove(const RegionReport& report, const StoreOutlook& from, const StoreOutlook& to) const {
    return outlook_.OperatorOf(report.region.id) == nullptr &&
           IsWorthwhile(from, to, outlook_.WeightOf(report), margin_) && MayMove(outlook_, report, from.life.store, to);
  }

  void Move(const RegionReport& report, const StoreOutlook& from, const StoreOutlook& to) {
    const RegionMember& leaving = *report.region.MemberOn(from.life.store);
    outlook_.Add(Replace(outlook_, report, leaving, to.life, Purpose::kBalance, "balance of space"));
  }

  /// Settled, cold regions with a replica there.
  const std::vector<const RegionReport*>& On(const StoreOutlook& store) {
    if (!sorted_) {
      sorted_ = true;
      for (const auto& [id, report] : outlook_.view().regions().by_id()) {
        if (!IsSettled(outlook_, report) || outlook_.LoadOf(report) > 0) continue;
        for (const RegionMember& member : report.region.members) on_[PlaceOf(member.life.store)].push_back(&report);
      }
    }
    return on_[PlaceOf(store.life.store)];
  }
  size_t PlaceOf(StoreId store) const { return static_cast<size_t>(outlook_.Find(store) - outlook_.stores().data()); }

  Outlook& outlook_;
  const double margin_;
  const uint32_t moves_;
  bool sorted_ = false;  // Only once there is something to move.
  std::vector<std::vector<const RegionReport*>> on_;
  std::vector<bool> exhausted_;  // Pairs of stores that have no move left in this round.
};

std::string Holds(const StoreOutlook& store) {
  return Name(store.life.store) + " holds " + std::to_string(static_cast<uint64_t>(store.bytes) >> 20) + " MiB";
}

}  // namespace

void PlanBalance(Outlook& outlook) {
  if (!outlook.view().config().balance_regions) return;
  Balancer balancer(outlook);
  while (balancer.MoveOne()) {
  }
}

void ExplainBalance(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  if (!outlook.view().config().balance_regions) return reasons.Add([] { return "Regions are not balanced."; });
  const StoreOutlook* from = nullptr;
  const StoreOutlook* to = nullptr;
  for (const StoreOutlook& store : outlook.stores()) {
    if (report.region.MemberOn(store.life.store) != nullptr) {
      if (from == nullptr || store.Fill() > from->Fill()) from = &store;
    } else if (store.MayReceive() && (to == nullptr || store.Fill() < to->Fill())) {
      to = &store;
    }
  }
  if (from == nullptr || to == nullptr) return reasons.Add([] { return "No other store could take a replica."; });
  const bool is_worthwhile = IsWorthwhile(*from, *to, outlook.WeightOf(report), Margin(outlook));
  reasons.Add([&] {
    return "Its replicas stay: " + Holds(*from) + ", " + Holds(*to) +
           (is_worthwhile ? "; others move first, or they would stand closer together."
                          : "; moving one gains too little.");
  });
}

}  // namespace orrery
