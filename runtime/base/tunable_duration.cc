#include "runtime/base/tunable_duration.h"

#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

thread_local DurationOverride* duration_override = nullptr;

}  // namespace

Duration TunableDuration::Get() const {
  if (duration_override == nullptr || usual_ <= shortest_) return usual_;
  const Duration value = duration_override->DurationAt(site_, usual_, shortest_);
  ORRERY_ASSERT(value >= shortest_ && value <= usual_);
  return value;
}

DurationOverride::DurationOverride() : outer_(std::exchange(duration_override, this)) {}

DurationOverride::~DurationOverride() {
  ORRERY_ASSERT(duration_override == this);
  duration_override = outer_;
}

}  // namespace orrery
