#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {

std::optional<Operator> PlanDrain(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  for (const RegionMember& member : report.region.members) {
    const StoreOutlook* store = outlook.Find(member.life.store);
    if (store == nullptr || store->is_up) continue;
    const std::string why = store->is_low ? "the store's disk is nearly full" : "the store is draining";
    const bool is_spare = member.learner || Count(outlook, report).voters > outlook.view().replicas();
    if (is_spare) return TakeAway(outlook, report, member, why, reasons);
    reasons.Add([&] { return "Its replica on " + Name(member.life.store) + " shall leave: " + why + "."; });
    const std::optional<StoreLife> place =
        ChoosePlace(outlook, report, &member, outlook.view().config().moves_per_store, reasons);
    if (place) return Replace(outlook, report, member, *place, Purpose::kRepair, why);
  }
  return std::nullopt;
}

}  // namespace orrery
