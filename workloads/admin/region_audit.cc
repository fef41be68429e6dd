#include "workloads/admin/region_audit.h"

#include <algorithm>
#include <set>

namespace orrery {
namespace {

Status RegionViolation(const Region& region, const std::string& problem) {
  return Status(StatusCode::kCorruption, "the placement driver returned " + ToString(region) + ", " + problem);
}

bool NotNewer(const RegionEpoch& a, const RegionEpoch& b) {
  return a.version <= b.version && a.conf_version <= b.conf_version;
}

}  // namespace

Status RegionAudit::Check(const Region& region, StoreId leader, const std::map<RegionId, Region>& applied,
                          const std::optional<Leadership>& source, Time sent) {
  const auto found = applied.find(region.id);
  if (found == applied.end()) return RegionViolation(region, "which no replica has");
  const Region& newest = found->second;
  if (!NotNewer(region.epoch, newest.epoch) || !region.Covers(newest.begin, newest.end)) {
    return RegionViolation(region, "which is no earlier state of " + ToString(newest));
  }
  const std::pair range(region.begin, region.end);
  ranges_.try_emplace({newest.id, newest.epoch.version}, newest.begin, newest.end);
  if (ranges_.try_emplace({region.id, region.epoch.version}, range).first->second != range) {
    return RegionViolation(region, "but that version has another range");
  }
  if (leader.valid() && region.MemberOn(leader) == nullptr) {
    return RegionViolation(region, "led by store " + ToString(leader) + ", which is not a member");
  }
  return source ? CheckOrder(region, *source, sent) : Status::Ok();
}

Status RegionAudit::CheckOrder(const Region& region, const Leadership& source, Time sent) {
  Answer& latest = latest_[region.id];
  if (latest.source == source && !NotNewer(latest.epoch, region.epoch)) {
    if (latest.received > sent) return Status::Ok();  // The two requests overlapped.
    return RegionViolation(region, "after the same leader had returned a newer epoch");
  }
  if (latest.source != source || latest.epoch != region.epoch) {
    latest = {.source = source, .epoch = region.epoch, .received = ++now_};
  }
  return Status::Ok();
}

std::vector<Region> RegionAudit::Known(const std::map<RegionId, Region>& applied,
                                       const std::optional<Leadership>& source, Time sent) const {
  std::vector<Region> known;
  for (const auto& [id, answer] : latest_) {
    if (answer.source != source || answer.received > sent) continue;
    const auto present = applied.find(id);
    if (present != applied.end() && present->second.epoch.version == answer.epoch.version)
      known.push_back(present->second);
  }
  std::ranges::sort(known, {}, &Region::begin);
  return known;
}

Status RegionAudit::CheckNoneMissing(std::span<const Region> known, std::span<const Region> returned, ByteView begin,
                                     ByteView end) {
  std::set<RegionId> ids;
  for (const Region& region : returned) ids.insert(region.id);
  for (const Region& region : known) {
    if (ids.contains(region.id) || !RangesOverlap(region.begin, region.end, begin, end)) continue;
    return Status(StatusCode::kCorruption,
                  "the placement driver left out " + ToString(region) + ", which the same leader had returned before");
  }
  return Status::Ok();
}

Status RegionAudit::CheckScan(std::span<const Region> regions, ByteView begin, ByteView end) {
  const Region* previous = nullptr;
  for (const Region& region : regions) {
    if (!RangesOverlap(region.begin, region.end, begin, end)) return RegionViolation(region, "outside of the scan");
    if (previous != nullptr && (previous->end.empty() || previous->end > region.begin)) {
      return RegionViolation(region, "after " + ToString(*previous));
    }
    previous = &region;
  }
  return Status::Ok();
}

}  // namespace orrery
