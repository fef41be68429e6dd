#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/base/time.h"
#include "server/store/links/recent_median.h"

namespace orrery {

/// The round trip of one link, from one measurement in each heartbeat period: the slowest echo, or else how long one
/// has been awaited. So a link that is saturated, or fails again and again, measures as slow. Pure.
class LinkDelay {
 public:
  /// Beyond this a round trip endangers elections and clients' attempts.
  static constexpr Duration kStall = milliseconds(500);
  /// The link is as slow as its stalls if there are so many in the last kPeriods.
  static constexpr size_t kStalls = 4;
  static constexpr size_t kPeriods = 14;

  void OnEcho(Duration took) { slowest_ = std::max(slowest_.value_or(took), took); }
  /// A period of this length has ended. Before the first echo nothing is awaited.
  void Tick(Duration period) {
    if (!slowest_ && recent_.empty()) return;
    awaited_ = slowest_ ? Duration::zero() : awaited_ + period;
    const Duration sample = std::exchange(slowest_, std::nullopt).value_or(awaited_);
    usual_.Add(sample);
    if (recent_.size() == kPeriods) recent_.erase(recent_.begin());
    recent_.push_back(sample);
  }

  /// Zero while it is not known.
  Duration Get() const {
    if (recent_.size() < kStalls) return Duration::zero();
    std::vector<Duration> sorted = recent_;
    std::ranges::sort(sorted, std::greater());
    return sorted[kStalls - 1] > kStall ? sorted[kStalls - 1] : usual_.Get();
  }
  /// The same without regard to occasional stalls.
  Duration usual() const { return recent_.size() < kStalls ? Duration::zero() : usual_.Get(); }
  /// Of the last period; zero if there is none.
  Duration latest() const { return recent_.empty() ? Duration::zero() : recent_.back(); }
  bool stalled() const { return latest() > kStall; }

 private:
  std::optional<Duration> slowest_;
  Duration awaited_{};
  RecentMedian usual_;
  std::vector<Duration> recent_;
};

}  // namespace orrery
