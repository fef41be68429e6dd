#include "raft/region/hash_check.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {

bool HashCheck::Tick(uint64_t interval_ticks) {
  if (interval_ticks == 0) return false;
  // Hashing that takes longer than the interval would pile up and leave reads no room.
  if (!hashing() && ++ticks_ < interval_ticks) return false;
  ticks_ = 0;
  return !hashing();
}

void HashCheck::Begin(LogIndex index) {
  ORRERY_ASSERT(!hashing());
  hashing_ = index;
}

void HashCheck::Finish(const Result<StateHash>& state) {
  ORRERY_ASSERT(hashing());
  if (hashes_.size() == kHashesKept) hashes_.erase(hashes_.begin());
  hashes_.emplace_back(*std::exchange(hashing_, std::nullopt), state);
}

const Result<StateHash>* HashCheck::Find(LogIndex index) const {
  const auto found = std::ranges::find(hashes_, index, &std::pair<LogIndex, Result<StateHash>>::first);
  return found == hashes_.end() ? nullptr : &found->second;
}

}  // namespace orrery
