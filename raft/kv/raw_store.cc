#include "raft/kv/raw_store.h"

namespace orrery {

Result<RegionWrites*> RawStore::Find(RegionId region) {
  const auto found = led_.find(region);
  if (found != led_.end()) return &found->second;
  return Status(StatusCode::kNotLeader, "this store does not lead region " + ToString(region));
}

void RawStore::OnLeadershipBegins(Leadership& leadership) {
  const RegionId region = leadership.region().id;
  const bool begins = led_.try_emplace(region, leadership, memory_of_(region), parts_).second;
  ORRERY_ASSERT(begins);
}

void RawStore::OnRegionChanged(const Region& region) {
  const auto found = led_.find(region.id);
  ORRERY_ASSERT(found != led_.end());
  found->second.OnRegionChanged();
}

void RawStore::OnLeadershipEnds(RegionId region) {
  auto ended = led_.extract(region);  // Whoever hears an answer and asks again finds no leader.
  ORRERY_ASSERT(!ended.empty());
  ended.mapped().End();
}

}  // namespace orrery
