#include "workloads/backup/job_hold.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery {
namespace {

/// The placement driver may count a lifetime from the end of its window of timestamps, which is a few seconds ahead.
constexpr Duration kHoldClockLead = seconds(10);

}  // namespace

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
  const uint64_t last_ms = gc.now_ms + static_cast<uint64_t>((lifetime + kHoldClockLead) / milliseconds(1));
  if (hold->expires_ms >= valid_until_ms && hold->expires_ms <= last_ms) return "";
  return fmt::format("the hold {} ends at {} ms, and not between {} and {}", name, hold->expires_ms, valid_until_ms,
                     last_ms);
}

}  // namespace orrery
