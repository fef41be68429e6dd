#include "workloads/backup/job_hold.h"

#include <fmt/core.h>

#include <algorithm>

#include "workloads/expiries.h"

namespace orrery {

std::string JobHold::Judge(const GcOverview& gc) const {
  const auto hold = std::ranges::find(gc.services, name, &ServiceOverview::service);
  if (hold == gc.services.end()) {
    if (gc.now_ms >= valid_until_ms) return "";
    return fmt::format("the hold {} is missing {} ms before its end", name, valid_until_ms - gc.now_ms);
  }
  if (hold->safe_point < earliest || hold->safe_point > latest) {
    return fmt::format("the hold {} is at {}, and not between {} and {}", name, hold->safe_point.value(),
                       earliest.value(), latest.value());
  }
  const auto lifetime_ms = static_cast<uint64_t>(lifetime / milliseconds(1));
  const ExpiryBounds expected{.earliest_ms = valid_until_ms, .latest_ms = gc.now_ms + kHoldClockErrorMs + lifetime_ms};
  if (expected.Overlaps({.earliest_ms = hold->expires_ms, .latest_ms = hold->expires_ms})) return "";
  return fmt::format("the hold {} ends at {} ms, and not {}", name, hold->expires_ms, expected.ToString());
}

}  // namespace orrery
