#pragma once

#include <vector>

#include "api/proto/clusterpb.pb.h"
#include "runtime/base/time.h"

namespace orrery {

/// Decides whether a store is much slower than the others, by its fsyncs or by its round trips, which include the delay
/// of its event loop. Only a minority of the stores can be slow. Pure.
class SlowVerdict {
 public:
  /// A store is slow once it has lagged for so much longer than it has not,
  static constexpr Duration kSlowAfter = seconds(8);
  /// and until it has not for so long. Each relapse doubles this, up to kRecoveryMax, unless another store waits
  /// for its place in the minority. For that one the first verdict ends at once.
  static constexpr Duration kRecoveryMin = seconds(30);
  static constexpr Duration kRecoveryMax = minutes(10);

  /// A store lags while it takes twice as long as is typical for the others, plus `margin`. Zero: it never does.
  explicit SlowVerdict(Duration margin) : margin_(margin) {}

  /// The measurements after another `passed`. `loop_delay`: how late its timers usually are.
  void Look(Duration passed, const clusterpb::Fitness& own, const std::vector<const clusterpb::Fitness*>& others,
            Duration loop_delay = {});
  /// NOT_SLOW, or the cause.
  clusterpb::Fitness::Slowness slowness() const { return slowness_; }
  /// As Fitness::slow_next.
  bool is_next() const { return slowness_ == clusterpb::Fitness::NOT_SLOW && lagging_for_ >= kSlowAfter; }

 private:
  clusterpb::Fitness::Slowness Lag(const clusterpb::Fitness& own,
                                   const std::vector<const clusterpb::Fitness*>& others) const;

  Duration margin_;
  Duration lagging_for_{};
  Duration keeping_up_for_{};
  Duration recovery_{};  ///< Zero: it has not been slow lately.
  clusterpb::Fitness::Slowness slowness_ = clusterpb::Fitness::NOT_SLOW;
};

}  // namespace orrery
