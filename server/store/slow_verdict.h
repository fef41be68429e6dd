#pragma once

#include <vector>

#include "api/proto/clusterpb.pb.h"
#include "runtime/base/time.h"

namespace orrery {

/// Decides whether a store is much slower than the others, by its fsyncs or by its round trips, which include the delay
/// of its event loop. At most half of the stores can be slow. Pure.
class SlowVerdict {
 public:
  /// A store becomes slow once the time for which it has lagged exceeds the time for which it has kept up by this much.
  static constexpr Duration kSlowAfter = seconds(8);
  /// A slow store recovers after keeping up for this long. Each relapse doubles the time, up to kRecoveryMax. If
  /// another store is waiting to be declared slow, a store that keeps up recovers at once the first time, and after
  /// kRecoveryMin on a relapse.
  static constexpr Duration kRecoveryMin = seconds(30);
  static constexpr Duration kRecoveryMax = minutes(10);

  /// A store lags while it takes more than twice the others' median time plus `margin`. A zero margin disables the
  /// check. Times above LinkDelay::kStall count for the median only if the store's own time is above it too.
  explicit SlowVerdict(Duration margin) : margin_(margin) {}

  /// Updates the verdict with new measurements, taken `passed` after the last ones. `loop_delay` is how late this
  /// store's timers usually fire.
  void Update(Duration passed, const clusterpb::Fitness& own, const std::vector<const clusterpb::Fitness*>& others,
              Duration loop_delay = {});
  /// Why the store is slow, or NOT_SLOW.
  clusterpb::Fitness::Slowness slowness() const { return slowness_; }
  /// Returns true if the store would be slow, but too many others are. It is sent as Fitness::slow_next.
  bool is_next() const { return slowness_ == clusterpb::Fitness::NOT_SLOW && lagging_for_ >= kSlowAfter; }

 private:
  clusterpb::Fitness::Slowness Lag(const clusterpb::Fitness& own,
                                   const std::vector<const clusterpb::Fitness*>& others) const;

  Duration margin_;
  Duration lagging_for_{};
  Duration keeping_up_for_{};
  Duration recovery_{};  ///< How long the store must keep up to recover; zero if it has not been slow lately.
  clusterpb::Fitness::Slowness slowness_ = clusterpb::Fitness::NOT_SLOW;
};

}  // namespace orrery
