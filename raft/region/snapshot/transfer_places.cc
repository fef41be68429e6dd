#include "raft/region/snapshot/transfer_places.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// A store counts as slow for so many times the patience after a slow transfer, unless a quick one
/// succeeds.
constexpr int kPatiencesRemembered = 60;

}  // namespace

bool TransferPlaces::WasSlow(StoreId store, Instant now) const {
  const auto found = slow_until_.find(store);
  return found != slow_until_.end() && now < found->second;
}

bool TransferPlaces::HasRoomFor(StoreId store, Instant now) const {
  if (has_ordinary_place()) return true;
  // The last place is kept from slow stores, so that even many of them leave one for a healthy store.
  const size_t places = ordinary_ + kSparePlaces - (WasSlow(store, now) ? 1 : 0);
  return transfers_.size() < places && std::ranges::all_of(transfers_, [&](const auto& entry) {
           const Transfer& transfer = entry.second;
           return transfer.store != store && (now - transfer.began >= patience_ || WasSlow(transfer.store, now));
         });
}

void TransferPlaces::Take(uint64_t name, StoreId store, Instant now) {
  const bool is_new = transfers_.emplace(name, Transfer{.store = store, .began = now}).second;
  ORRERY_ASSERT(is_new);
}

void TransferPlaces::Release(uint64_t name, bool has_succeeded, Instant now) {
  const auto released = transfers_.extract(name);
  ORRERY_ASSERT(!released.empty());
  const Transfer& transfer = released.mapped();
  std::erase_if(slow_until_, [now](const auto& entry) { return entry.second <= now; });
  if (now - transfer.began >= patience_ / 2) {
    slow_until_[transfer.store] = now + kPatiencesRemembered * patience_;
  } else if (has_succeeded) {
    slow_until_.erase(transfer.store);
  }
}

}  // namespace orrery
