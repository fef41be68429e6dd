#include "raft/region/hash_check.h"

#include <utility>

#include "runtime/base/assert.h"

namespace orrery {

bool HashCheck::Tick(uint64_t interval_ticks) {
  if (interval_ticks == 0) return false;
  // Hashing that takes longer than the interval would pile up and leave reads no room.
  if (!hashing_ && ++ticks_ < interval_ticks) return false;
  ticks_ = 0;
  return !hashing_;
}

void HashCheck::Begin(bool started) {
  ORRERY_ASSERT(!hashing_);
  own_.reset();
  hashing_ = started;
}

std::optional<HashAt> HashCheck::Finish(const HashAt& own) {
  hashing_ = false;
  own_ = own;
  return std::exchange(waiting_, std::nullopt);
}

HashCheck::Verdict HashCheck::Compare(const HashAt& leaders) {
  if (!own_ || own_->index < leaders.index) {
    // Still being computed, or this replica came later (snapshot, restart) and has none for it.
    waiting_ = leaders;
    return Verdict::kUndecided;
  }
  if (own_->index != leaders.index) return Verdict::kUndecided;
  return own_->hash == leaders.hash ? Verdict::kEqual : Verdict::kDifferent;
}

void HashCheck::Forget() {
  own_.reset();
  waiting_.reset();
}

}  // namespace orrery
