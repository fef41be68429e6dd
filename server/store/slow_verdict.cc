#include "server/store/slow_verdict.h"

#include <algorithm>

#include "server/store/links/link_delay.h"

namespace orrery {

using clusterpb::Fitness;

Fitness::Slowness SlowVerdict::Lag(const Fitness& own, const std::vector<const Fitness*>& others) const {
  const auto exceeds = [&](uint64_t (Fitness::*figure_us)() const) {
    const uint64_t own_us = (own.*figure_us)();
    constexpr auto kStallUs = static_cast<uint64_t>(LinkDelay::kStall / microseconds(1));
    std::vector<uint64_t> known;
    for (const Fitness* other : others) {
      // One that stalls is no measure for one that does not.
      const uint64_t other_us = (other->*figure_us)();
      if (other_us > 0 && (other_us <= kStallUs || own_us > kStallUs)) known.push_back(other_us);
    }
    if (known.empty()) return false;
    std::ranges::sort(known);
    const auto margin_us = static_cast<uint64_t>(margin_ / microseconds(1));
    return own_us > margin_us && (own_us - margin_us) / 2 > known[known.size() / 2];
  };
  if (margin_ == Duration::zero()) return Fitness::NOT_SLOW;
  // A busy loop also sees its fsyncs end late.
  if (exceeds(&Fitness::round_trip_us)) return Fitness::NETWORK_OR_CPU;
  return exceeds(&Fitness::sync_us) ? Fitness::DISK : Fitness::NOT_SLOW;
}

void SlowVerdict::Update(Duration passed, const Fitness& own, const std::vector<const Fitness*>& others,
                         Duration loop_delay) {
  // Round trips tell nothing while the links of the others stall too.
  const bool is_starved = margin_ > Duration::zero() && loop_delay > 2 * margin_ && !others.empty();
  const Fitness::Slowness lag = is_starved ? Fitness::NETWORK_OR_CPU : Lag(own, others);
  if (lag == Fitness::NOT_SLOW) {
    // Measurements scatter, and while its links stall it has no heartbeats.
    if (!others.empty()) lagging_for_ = std::max(std::min(lagging_for_, kSlowAfter) - passed, Duration::zero());
    keeping_up_for_ += passed;
    const bool gives_way = std::ranges::any_of(others, &Fitness::slow_next);
    const Duration shortened = recovery_ > kRecoveryMin ? kRecoveryMin : Duration::zero();
    if (keeping_up_for_ >= (gives_way ? shortened : recovery_)) slowness_ = lag;
    if (keeping_up_for_ >= recovery_ + kRecoveryMax) recovery_ = Duration::zero();
    return;
  }
  lagging_for_ += passed;
  if (slowness_ != Fitness::NOT_SLOW) {
    keeping_up_for_ = Duration::zero();
    return;
  }
  // Otherwise load that slows whoever leads would end up on one store.
  const auto slow_others = static_cast<size_t>(
      std::ranges::count_if(others, [](const Fitness* other) { return other->slowness() != Fitness::NOT_SLOW; }));
  if (lagging_for_ < kSlowAfter || 2 * (slow_others + 1) > others.size() + 1) return;
  slowness_ = lag;
  keeping_up_for_ = Duration::zero();
  recovery_ = std::clamp(2 * recovery_, kRecoveryMin, kRecoveryMax);
}

}  // namespace orrery
