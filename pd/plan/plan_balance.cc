#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>

#include "pd/plan/placement.h"
#include "pd/plan/rules.h"
#include "pd/plan/store_sets.h"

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

double Surplus(const StoreOutlook& from, const StoreOutlook& to, double weight, double margin) {
  return (from.Fill() - weight / from.share) - (to.Fill() + weight / to.share + margin);
}

bool IsWorthwhile(const StoreOutlook& from, const StoreOutlook& to, double weight, double margin) {
  return Surplus(from, to, weight, margin) >= 0;
}

/// Whether a replica of this shape could change zones without bringing its region's replicas closer together.
bool MayChangeZone(const RegionIndex::Shape& shape, size_t from, size_t to) {
  return from == to || shape.in_zone[to] < shape.in_zone[from];
}

/// Orders moves, each from as full to as empty a store as possible.
class Balancer {
 public:
  /// `balanced` are the stores that earlier rounds found nothing to move from. It must outlive the balancer.
  Balancer(Outlook& outlook, std::set<StoreId>& balanced)
      : outlook_(outlook), balanced_(balanced), margin_(Margin(outlook)), moves_(MovesPerStore(outlook)) {
    for (const StoreOutlook& store : outlook.stores()) Enter(store);
    if (StoreSets::AreUseful(outlook)) sets_.emplace(outlook);
  }

  /// False if it ran out of steps.
  bool Run() {
    // It is the least urgent rule, and takes half its share in a round that is long already.
    const bool is_late = outlook_.steps() > kStepsPerRule * 3 / 2;
    const uint64_t limit = outlook_.steps() + (is_late ? kStepsPerRule / 2 : kStepsPerRule);
    while (!givers_.empty()) {
      if (outlook_.steps() >= limit) return false;
      const StoreOutlook& from = *outlook_.Find(givers_.begin()->second);
      if (const std::optional<Move> move = BestMove(from)) {
        Order(*move);
      } else {
        givers_.erase(givers_.begin());
        balanced_.insert(from.life.store);
      }
    }
    return true;
  }

 private:
  struct Move {
    const RegionReport* report;
    std::vector<ReplicaMove> replicas;  ///< The one that was chosen first.
  };
  struct Choice {
    std::optional<Move> move = {};
    bool may_suit_another = false;  ///< Whether another receiver in the same zone could get a different answer.
  };
  using Ranking = std::set<std::pair<double, StoreId>>;

  void Enter(const StoreOutlook& store) {
    const StoreId id = store.life.store;
    if (store.MayLead() && !balanced_.contains(id)) givers_.emplace(-store.Fill(), id);
    if (store.MayReceive() && store.arriving < moves_) receivers_[store.location.zone].emplace(store.Fill(), id);
  }

  void Order(const Move& move) {
    std::vector<const StoreOutlook*> stores;
    for (const ReplicaMove& replica : move.replicas) {
      stores.insert(stores.end(), {outlook_.Find(replica.leaving->life.store), replica.to});
    }
    for (const StoreOutlook* store : stores) {
      givers_.erase({-store->Fill(), store->life.store});
      receivers_[store->location.zone].erase({store->Fill(), store->life.store});
    }
    Operator what = ReplaceAll(outlook_, *move.report, move.replicas, Purpose::kBalance, "balance of space");
    if (sets_) sets_->Note(what);
    outlook_.Add(std::move(what));
    for (const StoreOutlook* store : stores) Enter(*store);
  }

  /// Replicas that follow to another shard must not lose what the first gains, or their hosts would move it back.
  bool GainsAsWhole(const std::vector<ReplicaMove>& replicas, double weight) const {
    if (replicas.size() == 1) return true;
    double surplus = 0;
    for (const ReplicaMove& replica : replicas) {
      surplus += Surplus(*outlook_.Find(replica.leaving->life.store), *replica.to, weight, margin_);
    }
    return surplus >= 0;
  }

  std::optional<Move> BestMove(const StoreOutlook& from) const {
    const RegionIndex::Holdings& holdings = outlook_.view().index().Of(from.life.store);
    const uint64_t limit = outlook_.steps() + kStepsPerRule;
    std::optional<Move> best;
    for (const Ranking& zone : receivers_) {
      for (const auto& [fill, id] : zone) {
        const StoreOutlook& to = *outlook_.Find(id);
        if (!IsWorthwhile(from, to, 0, margin_) || (best && best->replicas.front().to->Fill() <= fill)) break;
        Choice choice = Choose(from, holdings, to);
        if (choice.move && sets_) choice = {.move = OnFewSets(*choice.move, from, to), .may_suit_another = true};
        if (choice.move) best = choice.move;
        if (choice.move || !choice.may_suit_another || outlook_.steps() >= limit) break;
      }
    }
    return best;
  }

  /// A settled, cold region to move, rather one that `from` does not lead.
  Choice Choose(const StoreOutlook& from, const RegionIndex::Holdings& holdings, const StoreOutlook& to) const {
    const auto gains = [&](uint64_t weight) { return IsWorthwhile(from, to, static_cast<double>(weight), margin_); };
    Choice choice;
    for (const auto& [shape, group] : holdings.groups) {
      outlook_.Spend(1);
      if (shape.members != outlook_.view().replicas() || (shape.leads && from.sending >= moves_)) continue;
      if (!MayChangeZone(shape, from.location.zone, to.location.zone)) continue;
      if (!gains(group.lightest)) {
        choice.may_suit_another = true;  // A larger store, which the same bytes fill less.
        continue;
      }
      for (const RegionIndex::Entry& entry : group.entries) {
        outlook_.Spend(1);
        if (!gains(entry.weight)) {
          choice.may_suit_another = true;
          continue;
        }
        const RegionReport* report = FindMovable(entry.region);
        if (report == nullptr) continue;
        const auto replicas = FindMoves(outlook_, *report, from.life.store, to);
        if (replicas && GainsAsWhole(*replicas, static_cast<double>(entry.weight))) return {Move{report, *replicas}};
        choice.may_suit_another = true;
      }
    }
    return choice;
  }

  /// `found`, or a move between the same stores that leaves them with fewer peers. Nothing if that has to wait.
  std::optional<Move> OnFewSets(Move found, const StoreOutlook& from, const StoreOutlook& to) const {
    for (const RegionId region : sets_->RegionsToGive(from, to)) {
      const RegionReport* report = FindMovable(region);
      if (report == nullptr || !IsWorthwhile(from, to, outlook_.WeightOf(*report), margin_)) continue;
      if (auto replicas = FindMoves(outlook_, *report, from.life.store, to)) {
        found = {report, *std::move(replicas)};
        break;
      }
    }
    const auto gains = [&](const StoreOutlook& giver, const StoreOutlook& receiver) {
      return IsWorthwhile(giver, receiver, outlook_.WeightOf(*found.report), margin_);
    };
    auto replicas = sets_->WithPeers(*found.report, found.replicas.front(), gains);
    return replicas ? std::optional(Move{found.report, *std::move(replicas)}) : std::nullopt;
  }

  /// nullptr if the region cannot move now, wherever to.
  const RegionReport* FindMovable(RegionId region) const {
    if (outlook_.IsBusy(region)) return nullptr;
    const RegionReport& report = outlook_.ReportOf(region);
    const bool is_movable = IsSettled(outlook_, report) && outlook_.LoadOf(report) == 0 &&
                            outlook_.Find(report.Leader()->life.store)->sending < moves_;
    return is_movable ? &report : nullptr;
  }

  Outlook& outlook_;
  std::set<StoreId>& balanced_;
  const double margin_;
  const uint32_t moves_;
  std::optional<StoreSets> sets_;
  Ranking givers_;                                      // The fullest first.
  std::array<Ranking, Location::kZonesMax> receivers_;  // By zone, the emptiest first.
};

std::string Holds(const StoreOutlook& store) {
  return Name(store.life.store) + " holds " + std::to_string(static_cast<uint64_t>(store.bytes) >> 20) + " MiB";
}

}  // namespace

void PlanBalance(Outlook& outlook, PlanBookmark& bookmark) {
  if (!outlook.view().config().balance_regions || Balancer(outlook, bookmark.balanced).Run()) bookmark.balanced.clear();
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
           (is_worthwhile ? "; others move first, or they would be less well spread."
                          : "; moving one gains too little.");
  });
}

}  // namespace orrery
