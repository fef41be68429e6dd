#include "txn/latches.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/fiber/long_work.h"

namespace orrery::txn {

Latches::Hold::~Hold() {
  if (!used_.empty()) ++latches_->releases_;
  for (size_t i = 0; i < used_.size(); ++i) {
    Latch& latch = used_[i]->second;
    if (i < held_) latch.mutex.Unlock();
    ORRERY_ASSERT(latch.users > 0);
    if (--latch.users == 0) latches_->latches_.erase(used_[i]);
  }
}

/// In order of key, so that no two commands wait for each other.
Result<Latches::Hold> Latches::Take(std::vector<Bytes> keys, Deadline deadline) {
  SortInSlices(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  if (latches_.size() + keys.size() > keys_max_) {
    return Status(StatusCode::kBusy, "transactions are at work on too many keys at a time");
  }
  Hold hold(*this);
  hold.used_.reserve(keys.size());
  for (Bytes& key : keys) {
    YieldAfterWork();
    const auto latch = latches_.try_emplace(std::move(key)).first;
    ++latch->second.users;
    hold.used_.push_back(latch);
    if (!latch->second.mutex.LockUntil(deadline)) {
      return Status(StatusCode::kTimeout, "another command was at work on a key for too long");
    }
    ++hold.held_;
  }
  return hold;
}

}  // namespace orrery::txn
