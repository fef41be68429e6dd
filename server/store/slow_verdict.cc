#include "server/store/slow_verdict.h"

#include <algorithm>

namespace orrery {

using clusterpb::Fitness;

Fitness::Slowness SlowVerdict::Lag(const Fitness& own, const std::vector<const Fitness*>& others) const {
  const auto exceeds = [&](uint64_t (Fitness::*figure_us)() const) {
    std::vector<uint64_t> known;
    for (const Fitness* other : others) {
      if ((other->*figure_us)() > 0) known.push_back((other->*figure_us)());
    }
    if (known.empty()) return false;
    std::ranges::sort(known);
    const auto margin_us = static_cast<uint64_t>(margin_ / microseconds(1));
    const uint64_t own_us = (own.*figure_us)();
    return own_us > margin_us && (own_us - margin_us) / 2 > known[known.size() / 2];
  };
  if (margin_ == Duration::zero()) return Fitness::NOT_SLOW;
  // A busy loop also sees its fsyncs end late.
  if (exceeds(&Fitness::round_trip_us)) return Fitness::NETWORK_OR_CPU;
  return exceeds(&Fitness::sync_us) ? Fitness::DISK : Fitness::NOT_SLOW;
}

void SlowVerdict::Look(Duration passed, const Fitness& own, const std::vector<const Fitness*>& others) {
  const Fitness::Slowness lag = Lag(own, others);
  if (lag == Fitness::NOT_SLOW) {
    if (!others.empty()) lagging_for_ = Duration::zero();  // While its links stall it has no heartbeats.
    keeping_up_for_ += passed;
    const bool gives_way = std::ranges::any_of(others, &Fitness::slow_next);
    if (keeping_up_for_ >= (gives_way ? kRecoveryMin : recovery_)) slowness_ = lag;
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
