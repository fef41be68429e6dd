#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {

std::optional<Operator> PlanLost(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  for (const RegionMember& member : report.region.members) {
    if (outlook.HealthOf(report, member) != Health::kGone) continue;
    return TakeAway(outlook, report, member, "the store was removed or has lost its disk", reasons);
  }
  return std::nullopt;
}

}  // namespace orrery
