#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {

std::optional<Operator> PlanMissing(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  const uint32_t wanted = outlook.view().replicas();
  const uint32_t voters = Count(outlook, report).voters;
  if (voters >= wanted) return std::nullopt;
  const std::string count = "it has " + std::to_string(voters) + " replicas of " + std::to_string(wanted);
  reasons.Add([&] { return "A replica is missing: " + count + "."; });
  const std::optional<StoreLife> place =
      ChoosePlace(outlook, report, nullptr, outlook.view().config().moves_per_store, reasons);
  if (!place) return std::nullopt;
  return Operator{.region = report.region.id,
                  .purpose = Purpose::kRepair,
                  .reason = "comes to " + Name(place->store) + ", too: " + count,
                  .steps = {AddLearner(*place), Promote(*place)}};
}

}  // namespace orrery
