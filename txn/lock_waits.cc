#include "txn/lock_waits.h"

#include "runtime/base/assert.h"

namespace orrery::txn {

LockWaits::Place::Place(LockWaits& waits, Refusal::Wait wait)
    : waits_(waits), wait_(std::move(wait)), number_(++waits.numbers_) {
  waits_.keys_[wait_.row_key].emplace(Order(wait_.waiter, number_), this);
  ++waits_.size_;
}

LockWaits::Place::~Place() {
  const auto key = waits_.keys_.find(wait_.row_key);
  ORRERY_ASSERT(key != waits_.keys_.end());
  key->second.erase(Order(wait_.waiter, number_));
  if (key->second.empty()) waits_.keys_.erase(key);
  --waits_.size_;
}

bool LockWaits::Place::Await(Deadline deadline) {
  while (!woken_) {
    if (!queue_.WaitUntil(deadline)) return woken_;
  }
  return true;
}

void LockWaits::OnUnlocked(ByteView row_key) {
  const auto key = keys_.find(row_key);
  if (key == keys_.end()) return;
  for (const auto& [order, place] : key->second) {
    if (place->woken_) continue;
    place->woken_ = true;
    place->queue_.NotifyOne();
    return;
  }
}

std::vector<Refusal::Wait> LockWaits::All() const {
  std::vector<Refusal::Wait> all;
  for (const auto& [key, places] : keys_) {
    for (const auto& [order, place] : places) all.push_back(place->wait_);
  }
  return all;
}

}  // namespace orrery::txn
