#include "raft/region/store/changed_regions.h"

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

constexpr TunableSize kChangedRegionsKept("size.region.changed_regions", 4096);

}  // namespace

void ChangedRegions::Note(RegionId region) {
  for (; kChangedRegionsKept.ReachedBy(notes_.size()); ++forgotten_) notes_.pop_front();
  notes_.push_back(region);
}

std::optional<std::vector<RegionId>> ChangedRegions::Since(Mark since) const {
  if (since.boot != boot_ || since.notes < forgotten_ || since.notes > mark().notes) return std::nullopt;
  return std::vector<RegionId>(notes_.begin() + static_cast<ptrdiff_t>(since.notes - forgotten_), notes_.end());
}

}  // namespace orrery
