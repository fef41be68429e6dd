#pragma once

#include <string>
#include <vector>

#include "pd/cluster_view.h"
#include "pd/operators.h"
#include "pd/plan/plan_budget.h"

/// What shall be done next, as a function of what is known and under way: a round of the planner. Pure. The rules stand
/// in pd/plan/rules.h.
namespace orrery {

struct Plan {
  struct Cancel {
    RegionId region;
    std::string why;
  };

  std::vector<Cancel> cancel;   ///< Operators that have lost their sense.
  std::vector<Operator> start;  ///< At most one for a region, and none where one is under way.
  PlanBookmark bookmark;        ///< For the next round.
  uint64_t steps = 0;           ///< The work that the round took: see pd/plan/plan_budget.h.
};

using UnderWay = std::map<RegionId, Operators::Course>;

/// One round, of bounded work. Pass the last round's bookmark, or a large cluster is only ever searched in part. Never
/// suspends.
Plan MakePlan(const ClusterView& view, const UnderWay& under_way, PlanBookmark bookmark = {});

/// Why the region has an operator, would get one, or would not: whole sentences.
std::vector<std::string> Why(const ClusterView& view, const UnderWay& under_way, RegionId region);

/// How far a draining store is. Its last replica counts as still there until every region has reported to this leader.
struct DrainProgress {
  uint64_t replicas = 0;  ///< Those that are still there,
  uint64_t moving = 0;    ///< and those of them that are on their way.
  /// What Why says of the first region that is not; empty if all move.
  std::vector<std::string> blocked;
};
DrainProgress DrainProgressOf(const ClusterView& view, const UnderWay& under_way, StoreId store);

}  // namespace orrery
