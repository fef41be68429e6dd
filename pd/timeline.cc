#include "pd/timeline.h"

#include <algorithm>

#include "pd/timestamp_oracle.h"
#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// When a leader asked for a limit of timestamps.
uint64_t AskedAtMs(uint64_t limit_ms) {
  return limit_ms - std::min(limit_ms, TimestampOracle::kWindowMs);
}

/// Until the first era is recorded, only a member that has applied the first limit knows it. Zero: not known.
uint64_t FoundedMs(const PdState& state) {
  return state.timeline() == Timeline() ? AskedAtMs(state.first_limit_ms()) : state.timeline().founded_ms;
}

}  // namespace

bool ContainsMoment(const PdState& state, const Moment& moment) {
  const Timeline& timeline = state.timeline();
  if (moment.at == Timestamp()) return true;
  if (moment.era == 0) return PhysicalMs(moment.at) >= FoundedMs(state);
  auto era = std::ranges::find(timeline.eras, moment.era, &Era::id);
  if (era == timeline.eras.end()) return false;
  // In another history the same era may have gone on for longer.
  return ++era == timeline.eras.end() || PhysicalMs(moment.at) < era->begins_ms;
}

PdCommand DecideEra(const PdState& state, const Era& era, uint64_t floor_ms) {
  ORRERY_ASSERT(era.id != 0);
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  if (!Has(state.version(), Feature::kHistories)) return command;
  Timeline timeline = state.timeline();
  timeline.founded_ms = FoundedMs(state);
  if (timeline.eras.empty() || timeline.eras.back().id != era.id) timeline.eras.push_back(era);
  if (timeline.eras.size() > kErasMax) timeline.eras.erase(timeline.eras.begin());
  timeline.revision_floor_ms = std::max(timeline.revision_floor_ms, floor_ms);
  if (timeline != state.timeline()) command.records.emplace_back(std::move(timeline));
  return command;
}

uint64_t ColdStartMs(const PdState& state, uint64_t wall_ms, Duration uptime) {
  const auto uptime_ms = static_cast<uint64_t>(uptime / milliseconds(1));
  const bool is_cold = wall_ms >= AskedAtMs(state.timestamps_below_ms()) + uptime_ms;
  return is_cold && Has(state.version(), Feature::kHistories) ? wall_ms : 0;
}

}  // namespace orrery
