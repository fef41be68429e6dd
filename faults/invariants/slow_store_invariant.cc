#include "faults/invariants/slow_store_invariant.h"

#include <fmt/core.h>

#include <utility>

namespace orrery::faults {
namespace {

constexpr Duration kLeadsNothingAfter = seconds(30);
/// A new leader's pause before it hands over, and one more for a transfer that fails.
constexpr Duration kHandsOnWithin = seconds(12);
constexpr Duration kSlowLookInterval = milliseconds(250);
/// With fewer, nothing tells which store is the slow one.
constexpr size_t kComparableStoresMin = 3;

}  // namespace

void SlowStoreInvariant::OnFault(const FaultEntry& fault) {
  if (fault.kind == FaultKind::kSplitRegion) return;
  is_excused_ = is_excused_ || fault_.has_value() || fault.kind != FaultKind::kSlowStore;
  fault_ = fault;
  began_ = cluster_.world().Now();
}

void SlowStoreInvariant::AfterEvent() {
  const Duration now = cluster_.world().Now();
  if (!fault_ || is_excused_ || now < next_look_ || now > began_ + fault_->lasts) return;
  next_look_ = now + kSlowLookInterval;
  const StoreId slow = StoreOf(fault_->targets.at(0));
  // The fault may also end with its phase of the run.
  if (cluster_.healed() || cluster_.stores().size() < kComparableStoresMin) return;
  auto earlier = std::exchange(led_since_, {});
  for (const RegionId region : cluster_.Regions()) {
    const auto standing = cluster_.oracle().StandingOf(slow, region);
    if (!standing || !standing->leads || cluster_.oracle().ElectorateOf(region).members.size() < 2) continue;
    const Duration since = led_since_[region] = earlier.try_emplace(region, now).first->second;
    if (now - began_ < kLeadsNothingAfter || now - since < kHandsOnWithin) continue;
    return cluster_.Break("slow-leader",
                          fmt::format("store {} has had a slow {} for {} s, and still leads region {}", slow.value(),
                                      fault_->how, (now - began_) / seconds(1), region.value()),
                          fault_->how);
  }
}

}  // namespace orrery::faults
