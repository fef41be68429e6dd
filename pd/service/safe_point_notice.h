#pragma once

#include <algorithm>
#include <deque>

#include "api/timestamp.h"
#include "runtime/base/time.h"

namespace orrery {

/// How long stores wait before they enforce a published GC safe point. client-go polls the safe point every 10 s, and
/// returns its typed error only for a safe point that it has seen.
inline constexpr Duration kSafePointNotice = seconds(15);

/// Delays each published GC safe point by kSafePointNotice before stores enforce it. Nothing suspends.
class SafePointNotice {
 public:
  /// Records that clients can read the safe point `published` at `now`, and enforces those whose delay has passed.
  /// Requires: neither argument decreases between calls.
  void Publish(Timestamp published, Instant now) {
    if (published > (pending_.empty() ? enforced_ : pending_.back().safe_point)) {
      pending_.push_back({.safe_point = published, .due = now + kSafePointNotice});
    }
    for (; !pending_.empty() && pending_.front().due <= now; pending_.pop_front()) Enforce(pending_.front().safe_point);
  }
  /// Raises the enforced safe point to `safe_point` without a delay.
  void Enforce(Timestamp safe_point) { enforced_ = std::max(enforced_, safe_point); }

  Timestamp enforced() const { return enforced_; }

 private:
  /// A published safe point, and the time from which it is enforced.
  struct Pending {
    Timestamp safe_point;
    Instant due;
  };

  std::deque<Pending> pending_;
  Timestamp enforced_;
};

}  // namespace orrery
