#include "faults/cluster/region_budget.h"

#include <algorithm>

namespace orrery::faults {
namespace {

bool IsMinority(size_t lost, size_t voters) {
  return 2 * lost < voters;
}

}  // namespace

bool RegionBudget::Tolerates(const std::set<StoreId>& damaged, const std::set<StoreId>& absent) const {
  const std::map<RegionId, Region>& regions = oracle_.region_laws().regions();
  if (!regions.contains(kFirstRawRegion) || !regions.contains(kFirstTransactionalRegion)) return false;
  for (const auto& [id, region] : regions) {
    if (!IsMinority(damaged.size(), VotersOf(region))) return false;
  }
  const std::vector<std::set<StoreId>>& halves = oracle_.ElectorateOf(kPdRegion).halves;
  return std::all_of(halves.begin(), halves.end(), [&](const std::set<StoreId>& voters) {
    const auto is_lost = [&](StoreId store) { return damaged.contains(store) || absent.contains(store); };
    return IsMinority(static_cast<size_t>(std::count_if(voters.begin(), voters.end(), is_lost)), voters.size());
  });
}

size_t RegionBudget::VotersOf(const Region& region) const {
  const auto votes = [](const RegionMember& member) { return !member.learner; };
  auto voters = static_cast<size_t>(std::count_if(region.members.begin(), region.members.end(), votes));
  for (const std::set<StoreId>& half : oracle_.ElectorateOf(region.id).halves) voters = std::min(voters, half.size());
  const auto asked = shrinking_.find(region.id);
  if (asked != shrinking_.end() && asked->second == region.epoch.conf_version && voters > 0) --voters;
  return std::min<size_t>(voters, replicas_);
}

void RegionBudget::OnShrinkAsked(RegionId region) {
  if (oracle_.region_laws().WasAbsorbed(region)) return;
  shrinking_[region] = oracle_.region_laws().regions().at(region).epoch.conf_version;
}

void RegionBudget::OnReplicasLost(StoreId store) {
  const auto note = [&](const Region& region) {
    for (const RegionMember& member : region.members) {
      const bool known = std::find(lost_.begin(), lost_.end(), member.life) != lost_.end();
      if (member.life.store == store && !known) lost_.push_back(member.life);
    }
  };
  note(oracle_.region_laws().driver_group());
  for (const auto& [id, region] : oracle_.region_laws().regions()) note(region);
}

bool RegionBudget::DataCountsOnLost(StoreId store) const {
  const std::map<RegionId, Region>& regions = oracle_.region_laws().regions();
  return std::any_of(regions.begin(), regions.end(),
                     [&](const auto& entry) { return CountsOnLost(entry.second, store); });
}

bool RegionBudget::CountsOnLost(const Region& region, StoreId store) const {
  return std::any_of(region.members.begin(), region.members.end(), [&](const RegionMember& member) {
    return member.life.store == store && std::find(lost_.begin(), lost_.end(), member.life) != lost_.end();
  });
}

}  // namespace orrery::faults
