#include "client/options.h"

#include <algorithm>

#include "runtime/base/check_range.h"

namespace orrery {
namespace {

constexpr size_t kTimeoutsPerDoubling = 3;
constexpr size_t kDoublingsMax = 13;
constexpr Duration kDefaultAttemptMax = seconds(4);

Status CheckSpan(std::string_view field, Duration value, Duration low, Duration high) {
  return CheckRange<int64_t>(field, value.count(), low.count(), high.count(), " ns");
}

}  // namespace

Duration ClientOptions::AttemptTimeout(size_t timeouts, size_t request_bytes) const {
  if (attempt_timeout_max <= attempt_timeout) {
    // Slowly, because the first timeouts more likely come from a dead store than from a slow one.
    const Duration grown = attempt_timeout * (int64_t{1} << std::min(timeouts / kTimeoutsPerDoubling, kDoublingsMax));
    return std::min(grown, std::max(attempt_timeout, kDefaultAttemptMax));
  }
  const auto factor = static_cast<int64_t>((1 + (request_bytes >> 20)) << std::min(timeouts, kDoublingsMax));
  return std::min(attempt_timeout * factor, attempt_timeout_max);
}

Status ClientOptions::Validate() const {
  if (keyspace.id >= kKeyspaceMax) return Status(StatusCode::kInvalidArgument, "keyspace is out of range");
  if (stores.empty()) return Status(StatusCode::kInvalidArgument, "stores: at least one is needed");
  ORRERY_RETURN_IF_ERROR(CheckSpan("attempt_timeout", attempt_timeout, milliseconds(10), seconds(60)));
  ORRERY_RETURN_IF_ERROR(CheckSpan("attempt_timeout_max", attempt_timeout_max, Duration(), seconds(60)));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint64_t>("session_window", session_window, 1, kSessionWindow, ""));
  ORRERY_RETURN_IF_ERROR(CheckSpan("backoff_min", backoff_min, milliseconds(1), seconds(10)));
  return CheckSpan("backoff_max", backoff_max, backoff_min, seconds(10));
}

}  // namespace orrery
