#include "raft/region/store/range_index.h"

#include <algorithm>

#include "api/region.h"
#include "runtime/base/assert.h"

namespace orrery {

void RangeIndex::Set(RegionId region, ByteView begin, ByteView end) {
  Remove(region);
  if (!end.empty() && begin >= end) return;
  ORRERY_ASSERT(Overlapping(begin, end).empty());
  by_begin_.emplace(Bytes(begin), Range{.region = region, .end = Bytes(end)});
  begins_.emplace(region, Bytes(begin));
}

void RangeIndex::Remove(RegionId region) {
  const auto found = begins_.find(region);
  if (found == begins_.end()) return;
  by_begin_.erase(found->second);
  begins_.erase(found);
}

RegionId RangeIndex::Find(ByteView key) const {
  const auto behind = by_begin_.upper_bound(key);
  if (behind == by_begin_.begin()) return RegionId();
  const Range& range = std::prev(behind)->second;
  return range.end.empty() || key < range.end ? range.region : RegionId();
}

std::vector<RegionId> RangeIndex::Overlapping(ByteView begin, ByteView end) const {
  std::vector<RegionId> regions;
  auto next = by_begin_.upper_bound(begin);
  if (next != by_begin_.begin()) --next;
  for (; next != by_begin_.end() && (end.empty() || next->first < end); ++next) {
    if (RangesOverlap(next->first, next->second.end, begin, end)) regions.push_back(next->second.region);
  }
  return regions;
}

bool RangeIndex::IsTaken(ByteView begin, ByteView end, RegionId except) const {
  const std::vector<RegionId> regions = Overlapping(begin, end);
  return std::any_of(regions.begin(), regions.end(), [except](RegionId region) { return region != except; });
}

}  // namespace orrery
