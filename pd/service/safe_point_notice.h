#pragma once

#include <algorithm>
#include <deque>

#include "api/timestamp.h"
#include "runtime/base/time.h"

namespace orrery {

/// client-go polls the safe point every 10 s, and gives its typed error only for one that it has seen.
inline constexpr Duration kSafePointNotice = seconds(15);

/// Delays each published safe point by kSafePointNotice before stores enforce it. A value; never suspends.
class SafePointNotice {
 public:
  /// Clients can read `published` at `now`. Requires: neither decreases between calls.
  void Publish(Timestamp published, Instant now) {
    if (published > (pending_.empty() ? enforced_ : pending_.back().safe_point)) {
      pending_.push_back({.safe_point = published, .due = now + kSafePointNotice});
    }
    for (; !pending_.empty() && pending_.front().due <= now; pending_.pop_front()) Enforce(pending_.front().safe_point);
  }
  /// `safe_point` needs no further notice.
  void Enforce(Timestamp safe_point) { enforced_ = std::max(enforced_, safe_point); }

  Timestamp enforced() const { return enforced_; }

 private:
  struct Pending {
    Timestamp safe_point;
    Instant due;
  };

  std::deque<Pending> pending_;
  Timestamp enforced_;
};

}  // namespace orrery
