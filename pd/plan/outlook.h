#pragma once

#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "pd/cluster_view.h"
#include "pd/operators.h"
#include "pd/plan/plan_budget.h"

namespace orrery {

/// A store as it will be once the operators under way are finished.
struct StoreOutlook {
  StoreLife life;
  std::string address;
  std::string host = {};  ///< As HostOf.
  Location location = {};
  bool is_up = false;     ///< Neither draining, nor removed, nor critically short of space.
  bool is_heard = false;  ///< Lately.
  bool is_down = false;   ///< For so long that its replicas are replaced.
  bool is_full = false;
  bool is_slow = false;        ///< Its disk.
  bool is_low = false;         ///< Its disk is nearly full.
  bool is_in_doubt = false;    ///< As StoreReport::address_in_doubt.
  bool has_full_loop = false;  ///< As StoreReport::loop_full.
  uint32_t leader_rank = 0;    ///< api/pd/leader_rank.h.
  bool is_outranked = false;   ///< A store that could lead has a lower one.
  /// Bytes that it may take before it is full, with what is on its way there.
  double room = std::numeric_limits<double>::infinity();
  double share = 1;  ///< Its space, compared with the average of all stores.

  uint32_t replicas = 0;
  uint32_t leaders = 0;
  double bytes = 0;
  uint32_t arriving = 0;  ///< Replicas that it receives,
  uint32_t sending = 0;   ///< and that it sends, as leader.

  bool MayLead() const { return is_up && is_heard && !is_slow; }
  bool MayReceive() const { return MayLead() && !is_full && !is_in_doubt; }
  bool HasRoomFor(const RegionReport& report) const { return room >= static_cast<double>(report.size_bytes); }
  /// Whether it should be given leaderships.
  bool TakesLeaders() const { return MayLead() && !is_low && !is_outranked; }
  /// How much it holds for its size.
  double Fill() const { return bytes / share; }
};

enum class Health : uint8_t {
  kGood,
  kSilent,  ///< Not heard lately; it may come back.
  kDown,    ///< Silent for so long that it is replaced.
  kGone,    ///< The store was removed, or has lost its disk: it never comes back.
};

/// What the planner's rules look at: the cluster as it will be, so that nothing is ordered twice. Made anew for each
/// round; each operator that the round makes is added. `view` and `under_way` must outlive it.
class Outlook {
 public:
  Outlook(const ClusterView& view, const std::map<RegionId, Operators::Course>& under_way);

  const ClusterView& view() const { return view_; }
  /// By id.
  const std::vector<StoreOutlook>& stores() const { return stores_; }
  /// nullptr if it is not known.
  const StoreOutlook* Find(StoreId store) const;
  /// Its index in stores(); their number if it is not known.
  size_t PlaceOf(StoreId store) const;
  /// Counts kStepsPerRegion. Requires: the region is known.
  const RegionReport& ReportOf(RegionId region) const;

  /// Counts work of this round: see pd/plan/plan_budget.h.
  void Spend(uint64_t steps) const { steps_ += steps; }
  uint64_t steps() const { return steps_; }

  /// nullptr if there is none, under way or made in this round.
  const Operator* OperatorOf(RegionId region) const;
  void Add(Operator what);
  /// Whether it has an operator, or is the partner of one.
  bool IsBusy(RegionId region) const { return OperatorOf(region) != nullptr || partners_.contains(region); }
  /// Operators that prepare or carry out a merge.
  size_t merges() const { return partners_.size(); }
  /// Requests a second; 0 for a cold region.
  uint64_t LoadOf(const RegionReport& report) const;
  const std::map<RegionId, Operators::Course>& under_way() const { return under_way_; }
  /// What this round has made so far.
  const std::map<RegionId, Operator>& made() const { return made_; }
  /// Leaders that are handed over for the sake of balance.
  uint32_t leader_moves() const { return leader_moves_; }

  Health HealthOf(const RegionReport& report, const RegionMember& member) const;
  /// What a region counts at least, so that empty ones are spread, too.
  double WeightOf(const RegionReport& report) const;

  /// What all regions weigh, each counted once.
  double weight() const { return static_cast<double>(view_.index().weight()); }

  /// How closely `stores` stand together.
  Closeness ClosenessOf(const std::vector<StoreId>& stores) const;
  /// How closely the replicas of a new region would stand together, were it placed as well as possible.
  const Closeness& least_closeness() const { return least_closeness_; }
  /// Whether `store` is on the host of one of `others`.
  bool SharesHost(const StoreOutlook& store, const std::vector<StoreId>& others) const;

 private:
  void Look(const StoreView& store);
  /// Adds `sign` times what the region means for its stores, once `what` (if any) is finished.
  void Count(const RegionReport& report, const Operator* what, int sign);
  Closeness FindLeastCloseness() const;

  const ClusterView& view_;
  const std::map<RegionId, Operators::Course>& under_way_;
  std::vector<StoreOutlook> stores_;
  Closeness least_closeness_{};
  mutable uint64_t steps_ = 0;
  std::map<RegionId, Operator> made_;
  std::set<RegionId> partners_;
  uint32_t leader_moves_ = 0;
};

}  // namespace orrery
