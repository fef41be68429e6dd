#include "faults/trace/region_tracer.h"

#include <fmt/core.h>

#include "faults/trace/key_text.h"

namespace orrery::faults {

std::string RegionShapeText(const Region& region) {
  std::string voters;
  std::string learners;
  for (const RegionMember& member : region.members) {
    (member.learner ? learners : voters) +=
        fmt::format(" node{}(peer {})", member.life.store.value(), member.peer.value());
  }
  return fmt::format("[{}, {}) epoch {}.{}, voters{}{}{}", TracedBorder(region.begin, "start"),
                     TracedBorder(region.end, "end"), region.epoch.version, region.epoch.conf_version, voters,
                     learners.empty() ? "" : ", learners", learners);
}

void RegionTracer::OnRegion(const Region& region) {
  if (region.members.empty()) return;  // A replica that waits for its first snapshot.
  const auto found = regions_.find(region.id);
  if (found == regions_.end()) {
    if (region.epoch.version > 1) TraceSplit(region);
    regions_[region.id] = {.region = region, .begin_before = region.begin, .end_before = region.end};
    return write_("region", fmt::format("region {} {}", region.id.value(), RegionShapeText(region)));
  }
  Known& known = found->second;
  const RegionEpoch before = known.region.epoch;
  if (region.epoch.version <= before.version && region.epoch.conf_version <= before.conf_version) return;
  if (region.epoch.version > before.version) {
    if (!known.region.Covers(region.begin, region.end)) TraceMerge(region);
    known.begin_before = known.region.begin;
    known.end_before = known.region.end;
  }
  known.region = region;
  write_("region", fmt::format("region {} {}", region.id.value(), RegionShapeText(region)));
}

const Region* RegionTracer::Find(RegionId id) const {
  const auto found = regions_.find(id);
  return found == regions_.end() ? nullptr : &found->second.region;
}

void RegionTracer::TraceSplit(const Region& child) {
  for (const auto& [id, parent] : regions_) {
    if (id == kPdRegion || parent.merged || parent.region.epoch.version != child.epoch.version) continue;
    if (!RangesOverlap(parent.begin_before, parent.end_before, child.begin, child.end)) continue;
    return write_("split", fmt::format("region {} -> region {} [{}, {})", id.value(), child.id.value(),
                                       TracedBorder(child.begin, "start"), TracedBorder(child.end, "end")));
  }
}

void RegionTracer::TraceMerge(const Region& target) {
  for (auto& [id, source] : regions_) {
    if (id == kPdRegion || id == target.id || source.merged) continue;
    if (!target.Covers(source.region.begin, source.region.end)) continue;
    source.merged = true;
    write_("merge", fmt::format("region {} -> region {}", id.value(), target.id.value()));
  }
}

}  // namespace orrery::faults
