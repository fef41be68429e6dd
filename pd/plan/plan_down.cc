#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {

std::optional<Operator> PlanDown(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  const PdConfig& config = outlook.view().config();
  for (const RegionMember& member : report.region.members) {
    const Health health = outlook.HealthOf(report, member);
    if (health == Health::kSilent) {
      reasons.Add([&] {
        return "Its replica on " + Name(member.life.store) + " is silent, and is replaced after " +
               std::to_string(config.down_after.count()) + " s of that.";
      });
    }
    if (health != Health::kDown) continue;
    const std::string why = "the replica there is down";
    const bool is_spare = member.learner || Count(outlook, report).voters > outlook.view().replicas();
    if (is_spare) return TakeAway(outlook, report, member, why, reasons);
    reasons.Add([&] { return "Its replica on " + Name(member.life.store) + " is down."; });
    const std::optional<StoreLife> place = ChoosePlace(outlook, report, &member, config.moves_per_store, reasons);
    if (place) return Replace(outlook, report, member, *place, Purpose::kRepair, why);
  }
  return std::nullopt;
}

}  // namespace orrery
