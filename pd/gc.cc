#include "pd/gc.h"

#include <algorithm>

#include "api/pd/pd_admin_api.h"
#include "runtime/base/assert.h"

namespace orrery {
namespace {

uint64_t ExpiryOf(uint64_t lifetime_ms, uint64_t now_ms) {
  return lifetime_ms > ServiceSafePoint::kNever - now_ms ? ServiceSafePoint::kNever : now_ms + lifetime_ms;
}

PdCommand Decided(const PdState& state, std::vector<PdRecord> records) {
  return PdCommand{.decided_on = state.decided_at(), .records = std::move(records)};
}

/// Versions older than this may be gone.
Timestamp SurelyKept(const PdState& state, uint64_t now_ms) {
  const auto worker = state.services().find(kGcWorker);
  if (worker == state.services().end() || worker->second.expires_ms <= now_ms) return state.gc_safe_point();
  return std::max(state.gc_safe_point(), LeastServiceSafePoint(state, now_ms)->safe_point);
}

}  // namespace

const ServiceSafePoint* LeastServiceSafePoint(const PdState& state, uint64_t now_ms) {
  const ServiceSafePoint* least = nullptr;
  for (const auto& [name, service] : state.services()) {
    if (service.expires_ms <= now_ms) continue;
    if (least == nullptr || service.safe_point < least->safe_point) least = &service;
  }
  return least;
}

const ServiceSafePoint* NewestFollower(const PdState& state) {
  const ServiceSafePoint* newest = nullptr;
  for (const auto& [name, service] : state.services()) {
    if (!name.starts_with(kFollowerHoldPrefix)) continue;
    if (newest == nullptr || service.safe_point > newest->safe_point) newest = &service;
  }
  return newest;
}

Timestamp SafePointForStores(Timestamp published) {
  return published == Timestamp() ? published : published.Previous();
}

Result<PdCommand> DecideGcSafePoint(const PdState& state, Timestamp wanted, uint64_t now_ms) {
  const ServiceSafePoint* least = LeastServiceSafePoint(state, now_ms);
  const Timestamp allowed = least == nullptr ? wanted : std::min(wanted, least->safe_point);
  if (allowed <= state.gc_safe_point()) return Decided(state, {});
  ORRERY_ASSERT(allowed <= wanted);
  for (const auto& [name, service] : state.services()) {
    ORRERY_ASSERT_THAT(service.expires_ms <= now_ms || allowed <= service.safe_point, Printable(name));
  }
  return Decided(state, {GcSafePoint{allowed}});
}

Result<PdCommand> DecideServiceSafePoint(const PdState& state, const std::string& service, Timestamp safe_point,
                                         uint64_t lifetime_ms, uint64_t now_ms) {
  constexpr size_t kNameMax = 256;
  if (service.empty() || service.size() > kNameMax) {
    return Status(StatusCode::kInvalidArgument,
                  "the name of a service has 1 to 256 bytes, not " + std::to_string(service.size()));
  }
  if (lifetime_ms == 0) {
    return Status(StatusCode::kInvalidArgument, "the safe point of " + Printable(service) + " would expire at once");
  }
  const Timestamp kept = SurelyKept(state, now_ms);
  if (service == kGcWorker) safe_point = std::max(safe_point, kept);
  if (safe_point < kept) {
    return Status(StatusCode::kConflict, Printable(service) + " asks to keep versions since " + ToString(safe_point) +
                                             ", but those before " + ToString(kept) + " may be gone already");
  }
  ORRERY_ASSERT(safe_point >= state.gc_safe_point());
  std::vector<PdRecord> records{
      ServiceSafePoint{.service = service, .safe_point = safe_point, .expires_ms = ExpiryOf(lifetime_ms, now_ms)}};
  const ServiceSafePoint* const follower = NewestFollower(state);
  for (const auto& [name, other] : state.services()) {
    if (other.expires_ms <= now_ms && name != service && &other != follower)
      records.push_back(ServiceSafePoint{.service = name});
  }
  return Decided(state, std::move(records));
}

Result<PdCommand> DecideServiceDone(const PdState& state, const std::string& service) {
  if (state.services().count(service) == 0) return Decided(state, {});
  return Decided(state, {ServiceSafePoint{.service = service}});
}

}  // namespace orrery
