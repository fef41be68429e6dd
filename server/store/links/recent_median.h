#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "runtime/base/time.h"

namespace orrery {

/// The median of the last few measurements, which single outliers do not move. Pure.
class RecentMedian {
 public:
  static constexpr size_t kSamples = 9;

  void Add(Duration sample) {
    if (samples_.size() == kSamples) samples_.erase(samples_.begin());
    samples_.push_back(std::max<Duration>(sample, microseconds(1)));
  }
  void Clear() { samples_.clear(); }
  /// Returns the median, which is positive, or zero until there are more than kSamples / 2 samples.
  Duration Get() const {
    if (samples_.size() <= kSamples / 2) return Duration::zero();
    std::vector<Duration> sorted = samples_;
    std::ranges::sort(sorted);
    return sorted[(sorted.size() - 1) / 2];
  }

 private:
  std::vector<Duration> samples_;
};

}  // namespace orrery
