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

/// Estimates the round-trip time of one link from one sample per heartbeat period. The sample is the slowest echo, or
/// the time spent waiting if none arrived. A link that is saturated or fails repeatedly therefore measures as slow.
/// Pure.
class LinkDelay {
 public:
  /// A longer round trip counts as a stall, because it endangers elections and clients' requests.
  static constexpr Duration kStall = milliseconds(500);
  /// With this many stalls in the last kPeriods periods, the estimate reflects the stalls instead of the median.
  static constexpr size_t kStalls = 4;
  static constexpr size_t kPeriods = 14;

  void OnEcho(Duration took) { slowest_ = std::max(slowest_.value_or(took), took); }
  /// Ends a heartbeat period of length `period` and records its sample. Does nothing before the first echo.
  void Tick(Duration period) {
    if (!slowest_ && recent_.empty()) return;
    awaited_ = slowest_ ? Duration::zero() : awaited_ + period;
    const Duration sample = std::exchange(slowest_, std::nullopt).value_or(awaited_);
    usual_.Add(sample);
    if (recent_.size() == kPeriods) recent_.erase(recent_.begin());
    recent_.push_back(sample);
  }

  /// Returns the estimated round-trip time; zero while there are too few samples.
  Duration Get() const {
    if (recent_.size() < kStalls) return Duration::zero();
    std::vector<Duration> sorted = recent_;
    std::ranges::sort(sorted, std::greater());
    return sorted[kStalls - 1] > kStall ? sorted[kStalls - 1] : usual_.Get();
  }
  /// The median round-trip time, which ignores occasional stalls; zero while there are too few samples.
  Duration usual() const { return recent_.size() < kStalls ? Duration::zero() : usual_.Get(); }
  /// The sample of the last period; zero if there is none.
  Duration latest() const { return recent_.empty() ? Duration::zero() : recent_.back(); }
  bool stalled() const { return latest() > kStall; }

 private:
  std::optional<Duration> slowest_;
  Duration awaited_{};
  RecentMedian usual_;
  std::vector<Duration> recent_;
};

}  // namespace orrery
