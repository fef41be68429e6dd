#include "runtime/base/tunable_duration.h"

#include "runtime/base/assert.h"

namespace orrery {

Duration TunableDuration::Get() const {
  DurationOverride* const hook = DurationOverride::Current();
  if (hook == nullptr || usual_ <= shortest_) return usual_;
  const Duration value = hook->DurationAt(site_, usual_, shortest_);
  ORRERY_ASSERT(value >= shortest_ && value <= usual_);
  return value;
}

}  // namespace orrery
