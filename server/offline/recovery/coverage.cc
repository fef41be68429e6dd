#include "server/offline/recovery/coverage.h"

#include <fmt/core.h>

#include <tuple>

#include "api/keys/keys.h"
#include "runtime/base/assert.h"

namespace orrery::recovery {
namespace {

/// The keys from one border to the next.
struct Interval {
  Stretch best;
  RegionId last_offered;  ///< The group that was last asked about it.
};
using Intervals = std::map<Bytes, Interval>;

/// A region that exists only in its parent's log has no entries yet, and ranks below its own replicas.
auto Freshness(const Stretch& stretch) {
  const bool is_founded = stretch.part->id == stretch.copy.replica->applied.id;
  return std::tuple(stretch.complete, stretch.part->epoch.version, is_founded);
}

Bytes FirstTransactionalKey() {
  return Memcomparable(Bytes(1, static_cast<char>(KeyMode::kTransactional)));
}

Intervals CutAtAllBorders(const Census& census) {
  Intervals intervals = {{Bytes(), {}}, {FirstTransactionalKey(), {}}};
  for (const auto& [id, group] : census.groups()) {
    if (id == kPdRegion) continue;
    for (const Copy& copy : group.copies) {
      for (const Region& part : copy.replica->parts) intervals.insert({{part.begin, {}}, {part.end, {}}});
    }
  }
  return intervals;
}

/// Requires: the copies of one group are offered one after the other, the best first.
Status Offer(const Stretch& offer, Intervals& intervals) {
  const RegionId group = offer.copy.replica->applied.id;
  ORRERY_ASSERT(intervals.contains(offer.part->begin) && intervals.contains(offer.part->end));
  for (auto at = intervals.find(offer.part->begin); at != intervals.end() && offer.part->Contains(at->first); ++at) {
    Interval& interval = at->second;
    if (std::exchange(interval.last_offered, group) == group) continue;
    if (offer.complete && interval.best.complete) {
      return Status(StatusCode::kConflict,
                    fmt::format("{} and {} both have a majority for the same keys: the surveys are from different "
                                "times. Stop all stores and inspect each again",
                                ToString(*interval.best.part), ToString(*offer.part)));
    }
    if (interval.best.part == nullptr || Freshness(offer) > Freshness(interval.best)) interval.best = offer;
  }
  return Status::Ok();
}

}  // namespace

Result<std::vector<Stretch>> CoverKeys(const Census& census) {
  Intervals intervals = CutAtAllBorders(census);
  for (const auto& [id, group] : census.groups()) {
    if (id == kPdRegion) continue;
    for (const Copy& copy : group.copies) {
      for (const Region& part : copy.replica->parts) {
        ORRERY_RETURN_IF_ERROR(
            Offer({.copy = copy, .part = &part, .complete = census.IsComplete(copy, part)}, intervals));
      }
    }
  }
  std::vector<Stretch> stretches;
  for (const auto& [begin, interval] : intervals) {
    // Raw and transactional keys stay apart in empty regions too.
    const bool ends_gap = interval.best.part == nullptr && begin == FirstTransactionalKey();
    if (!stretches.empty() && stretches.back().part == interval.best.part && !ends_gap) continue;
    if (!stretches.empty()) stretches.back().end = begin;
    stretches.push_back(interval.best);
    stretches.back().begin = begin;
  }
  return stretches;
}

}  // namespace orrery::recovery
