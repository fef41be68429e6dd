#include "embedded/timeline.h"

#include <algorithm>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/clock.h"
#include "storage/engine.h"

namespace orrery::embedded {
namespace {

constexpr int64_t kNanosPerMs = 1'000'000;
/// The time loses this part of itself while the wall clock is behind: an hour is made up for in eight.
constexpr int64_t kLostPart = 8;

Timestamp TimestampOf(WallTime wall) {
  return MakeTimestamp(static_cast<uint64_t>(std::max<int64_t>(wall.nanos, 0) / kNanosPerMs), 0);
}

}  // namespace

State::State() = default;
State::~State() = default;

ClockReading ReadClocks(Clock& clock) {
  // In this order: if the process is stopped in between, the time does not run ahead of the wall clock afterwards.
  const WallTime wall = clock.WallNow();
  return {.wall = wall, .monotonic = clock.FreshNow()};
}

Timeline::Timeline(Timestamp newest, Duration untold, const ClockReading& clocks)
    : present_{static_cast<int64_t>(PhysicalMs(newest)) * kNanosPerMs}, monotonic_(clocks.monotonic), newest_(newest) {
  if (ClockBehind(clocks) >= kClockBehindMin) present_.nanos += untold.count();
}

Timestamp Timeline::Present(const ClockReading& clocks) {
  const Duration passed = std::max(clocks.monotonic - monotonic_, Duration::zero());
  monotonic_ += passed;
  present_.nanos += (passed - passed / kLostPart).count();
  present_ = std::max(present_, clocks.wall);
  return TimestampOf(present_);
}

Moment Timeline::Now(const ClockReading& clocks) {
  const std::lock_guard lock(mutex_);
  ORRERY_ASSERT(state_ != nullptr);
  if (pending_ != Timestamp()) return {.state = state_, .at = pending_.Previous()};
  newest_ = std::max(newest_, Present(clocks));
  return {.state = state_, .at = newest_};
}

Timestamp Timeline::BeginCommits(const ClockReading& clocks, uint64_t count) {
  const std::lock_guard lock(mutex_);
  ORRERY_ASSERT(pending_ == Timestamp());
  ORRERY_ASSERT(count > 0);
  pending_ = std::max(newest_.Next(), Present(clocks));
  newest_ = pending_ + (count - 1);
  return pending_;
}

void Timeline::AbandonCommits() {
  const std::lock_guard lock(mutex_);
  pending_ = Timestamp();
}

void Timeline::Publish(std::shared_ptr<const State> state) {
  {
    const std::lock_guard lock(mutex_);
    state_.swap(state);
    pending_ = Timestamp();
  }
  state.reset();  // Unpins the old one, unless somebody reads it: not under the lock.
}

void Timeline::SkipTo(Timestamp at) {
  const std::lock_guard lock(mutex_);
  newest_ = std::max(newest_, at);
  present_ = std::max(present_, WallTime{static_cast<int64_t>(PhysicalMs(at)) * kNanosPerMs});
}

Duration Timeline::ClockBehind(const ClockReading& clocks) {
  const std::lock_guard lock(mutex_);
  Present(clocks);
  return Duration(std::max<int64_t>(present_.nanos - clocks.wall.nanos, 0));
}

}  // namespace orrery::embedded
