#include "server/redis/data/turns.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/stage_times.h"

namespace orrery {

RedisTurns::Turn::Turn(RedisTurns& turns, const std::vector<Bytes>& places) : turns_(turns) {
  places_.assign(places.begin(), places.end());
  SortInSlices(places_);
  const auto is_repeat = [](ByteView one, ByteView other) {
    YieldAfterWork(WorkOfBytes(one.size()));
    return one == other;
  };
  places_.erase(std::unique(places_.begin(), places_.end(), is_repeat), places_.end());
}

RedisTurns::Turn::~Turn() {
  const NoSuspendScope at_once("a turn is destroyed");
  Release();
}

void RedisTurns::Turn::Release() {
  while (entered_ > 0) {
    const auto entry = turns_.entries_.find(places_[--entered_]);
    ORRERY_ASSERT(entry != turns_.entries_.end() && entry->second.users > 0);
    if (entered_ < taken_) entry->second.mutex.Unlock();
    if (--entry->second.users == 0) turns_.entries_.erase(entry);
    YieldAfterWork();
  }
  places_.clear();
}

bool RedisTurns::Turn::Take(Deadline deadline) {
  const ScopedStage stage("key wait");
  for (; taken_ < places_.size(); ++taken_) {
    YieldAfterWork(WorkOfBytes(places_[taken_].size()));
    ORRERY_ASSERT(entered_ == taken_);
    ORRERY_ASSERT(taken_ == 0 || places_[taken_ - 1] < places_[taken_]);  // In any other order, turns can deadlock.
    Entry& entry = turns_.entries_[Bytes(places_[taken_])];
    ++entry.users;
    ++entered_;
    if (!entry.mutex.LockUntil(deadline)) return false;
  }
  return true;
}

}  // namespace orrery
