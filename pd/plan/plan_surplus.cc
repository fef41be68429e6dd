#include <algorithm>
#include <tuple>

#include "pd/plan/placement.h"
#include "pd/plan/rules.h"

namespace orrery {
namespace {

/// The voter that is missed least: one that does not answer, then one that others stand close to, then one on a full
/// store, and rather not the leader.
const RegionMember& LeastMissed(const Outlook& outlook, const RegionReport& report) {
  const auto rank = [&](const RegionMember& member) {
    const StoreOutlook* store = outlook.Find(member.life.store);
    return std::make_tuple(outlook.HealthOf(report, member) == Health::kGood,
                           outlook.ClosenessOf(VotersBut(report.region, &member)),
                           store == nullptr ? 0 : -store->Fill(), member.peer == report.leader, member.peer);
  };
  const RegionMember* least = nullptr;
  for (const RegionMember& member : report.region.members) {
    if (member.learner) continue;
    if (least == nullptr || rank(member) < rank(*least)) least = &member;
  }
  return *least;
}

}  // namespace

std::optional<Operator> PlanSurplus(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  for (const RegionMember& member : report.region.members) {
    if (member.learner) return TakeAway(outlook, report, member, "the replica there has no vote and no task", reasons);
  }
  const uint32_t wanted = outlook.view().replicas();
  const uint32_t voters = Count(outlook, report).voters;
  if (voters <= wanted) return std::nullopt;
  const std::string count = std::to_string(voters) + " replicas are more than " + std::to_string(wanted);
  return TakeAway(outlook, report, LeastMissed(outlook, report), count, reasons);
}

}  // namespace orrery
