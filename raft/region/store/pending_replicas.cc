#include "raft/region/store/pending_replicas.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/region.h"
#include "runtime/base/ids.h"
#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

/// The largest number of early messages that a store keeps.
constexpr TunableSize kEarlyMax("size.raft.early_messages", 1024);

}  // namespace

void PendingReplicas::KeepEarly(RegionId region, EarlyMessage early) {
  if (kEarlyMax.ReachedBy(early_.size()) && !early_.contains(region)) early_.erase(early_.begin());
  early_[region] = std::move(early);
}

std::optional<PendingReplicas::EarlyMessage> PendingReplicas::TakeEarly(RegionId region) {
  auto early = early_.extract(region);
  if (early.empty()) return std::nullopt;
  return std::move(early.mapped());
}

bool PendingReplicas::HasOlderWaiting(const Region& region) const {
  return std::ranges::any_of(waiting_, [&region](const auto& entry) {
    const Region& awaited = entry.second;
    return awaited.epoch.version < region.epoch.version &&
           RangesOverlap(awaited.begin, awaited.end, region.begin, region.end);
  });
}

}  // namespace orrery
