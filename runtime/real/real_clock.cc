#include "runtime/real/real_clock.h"

#include <time.h>

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr Duration kSuspendedAfter = seconds(1);

int64_t Read(clockid_t id) {
  timespec at{};
  ORRERY_ASSERT(clock_gettime(id, &at) == 0);
  return int64_t{at.tv_sec} * 1'000'000'000 + at.tv_nsec;
}

}  // namespace

Instant RealClock::FreshNow() {
  Instant now = std::max(now_, Instant::FromNanos(Read(CLOCK_BOOTTIME)) - skipped_);
  if (!skips_suspensions_) return now;
  if (now > std::max(last_read_, idle_until_) + kSuspendedAfter) {
    skipped_ += now - last_read_;
    now = last_read_;
  }
  return last_read_ = idle_until_ = now;
}

WallTime RealClock::WallNow() {
  return WallTime{Read(CLOCK_REALTIME)};
}

}  // namespace orrery
