#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/base/time.h"

namespace orrery::faults {

/// Checks the invariant "late-request": a request that a client sent to a paused store does not reach its service after
/// a long pause, by any protocol. Raw requests stand for all, also those that a store sends. One object covers one
/// boot of one store. Times are on the simulator's clock. Pure.
class LateRequestInvariant {
 public:
  explicit LateRequestInvariant(Duration election_timeout)
      : noticed_(std::max<Duration>(election_timeout, seconds(1))) {}

  /// After every event. `is_working`: it has fibers to run, which may hold requests that came before the pause.
  void Look(Duration now, bool is_paused, bool is_working) {
    if (is_paused && !paused_since_ && !is_working) paused_since_ = now;
    if (is_paused) seen_paused_ = now;
    if (is_paused || !paused_since_) return;
    pause_ = seen_paused_ - *paused_since_;
    resumed_ = seen_paused_;
    paused_since_.reset();
  }

  /// What is wrong with a service getting this request now; empty if nothing is.
  std::string OnRequest(Duration now, std::string_view method) const {
    // The store distrusts its input for a quarter of the threshold. Its clock may be off by a tenth.
    if (!method.starts_with("Raw") || pause_ < noticed_ * 9 / 8 || now > resumed_ + noticed_ / 4 * 7 / 8) return "";
    return std::string(method) + " was served right after a pause of " + std::to_string(pause_ / milliseconds(1)) +
           " ms";
  }

 private:
  Duration noticed_;  ///< A store must detect any pause longer than this (docs/start/guarantees.md).
  std::optional<Duration> paused_since_;
  Duration seen_paused_{};
  Duration pause_{};  ///< The last one, which ended no earlier than `resumed_`.
  Duration resumed_{};
};

}  // namespace orrery::faults
