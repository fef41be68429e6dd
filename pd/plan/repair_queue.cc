#include "pd/plan/repair_queue.h"

#include <algorithm>

namespace orrery {
namespace {

/// `store` is nullptr if it is gone.
bool HasNeed(const Outlook& outlook, const StoreOutlook* store, const RegionIndex::Shape& shape, Need need) {
  switch (need) {
    case Need::kReplicas:
      return store == nullptr || store->is_down || !shape.is_regular || shape.members != outlook.view().replicas();
    case Need::kDrain: return store != nullptr && !store->is_up;
    case Need::kSpread: return shape.leads && (shape.closeness > outlook.least_closeness() || shape.mixes_shards);
  }
  ORRERY_UNREACHABLE("kind of need");
}

}  // namespace

RepairQueue::RepairQueue(const Outlook& outlook, Need need, RegionId after) : outlook_(outlook) {
  for (const auto& [id, holdings] : outlook.view().index().stores()) {
    const StoreOutlook* store = outlook.Find(id);
    outlook.Spend(holdings.groups.size());
    for (const auto& [shape, group] : holdings.groups) {
      if (!HasNeed(outlook, store, shape, need)) continue;
      const Rest rest(std::ranges::upper_bound(group.entries, after, {}, &RegionIndex::Entry::region),
                      group.entries.end());
      if (!rest.empty()) groups_.push(rest);
    }
  }
}

RegionId RepairQueue::Pop() {
  const RegionId region = groups_.top().front().region;
  while (!groups_.empty() && groups_.top().front().region == region) {  // Once for each of its stores.
    const Rest rest = groups_.top().subspan(1);
    groups_.pop();
    if (!rest.empty()) groups_.push(rest);
    outlook_.Spend(1);
  }
  return region;
}

}  // namespace orrery
