#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {

std::optional<Operator> PlanLabels(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  Closeness least = outlook.ClosenessOf(VotersBut(report.region, nullptr));
  const Census census = Count(outlook, report);
  if (least <= outlook.least_closeness() || census.good_voters < census.voters) return std::nullopt;
  const RegionMember* goes = nullptr;
  StoreLife comes;
  for (const RegionMember& member : report.region.members) {
    const std::optional<StoreLife> place =
        ChoosePlace(outlook, report, &member, outlook.view().config().moves_per_store, reasons);
    if (!place) continue;
    std::vector<StoreId> then = VotersBut(report.region, &member);
    then.push_back(place->store);
    const Closeness closeness = outlook.ClosenessOf(then);
    if (closeness >= least) continue;
    least = closeness;
    goes = &member;
    comes = *place;
  }
  if (goes != nullptr) {
    return Replace(outlook, report, *goes, comes, Purpose::kRepair, "replicas are not spread well enough");
  }
  reasons.Add([] { return "Its replicas are less well spread than those of a new region would be."; });
  return std::nullopt;
}

}  // namespace orrery
