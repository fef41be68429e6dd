#include "redis/shared.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/stage_times.h"

#include <algorithm>
#include <set>

namespace orrery {
namespace {

constexpr size_t kCursorsMax = 10'000;
/// Some clients read a cursor as a floating-point number.
constexpr uint64_t kCursorMax = uint64_t{1} << 53;

}  // namespace

uint64_t RedisCursors::Keep(Bytes position) {
  uint64_t cursor = 0;
  do cursor = 1 + random_.Below(kCursorMax - 1);
  while (positions_.contains(cursor));
  positions_.emplace(cursor, std::move(position));
  kept_.push_back(cursor);
  if (kept_.size() > kCursorsMax) {
    positions_.erase(kept_.front());
    kept_.pop_front();
  }
  return cursor;
}

std::optional<Bytes> RedisCursors::Find(uint64_t cursor) const {
  const auto found = positions_.find(cursor);
  return found == positions_.end() ? std::nullopt : std::optional(found->second);
}

RedisTurns::Turn::Turn(RedisTurns& turns, const std::vector<Bytes>& places) : turns_(turns) {
  std::set<Bytes> sorted;
  for (const Bytes& place : places) {
    sorted.insert(place);
    YieldAfterWork(WorkOfBytes(place.size()));
  }
  while (!sorted.empty()) PushInSlices(places_, std::move(sorted.extract(sorted.begin()).value()));
}

RedisTurns::Turn::~Turn() {
  const NoSuspendScope at_once("a turn is destroyed");
  Release();
}

void RedisTurns::Turn::Release() {
  while (entered_ > 0) {
    const auto entry = turns_.entries_.find(places_[--entered_]);
    if (entered_ < taken_) entry->second.mutex.Unlock();
    if (--entry->second.users == 0) turns_.entries_.erase(entry);
    YieldAfterWork();
  }
  ClearInSlices(places_);
}

bool RedisTurns::Turn::Take(Deadline deadline) {
  const ScopedStage stage("key wait");
  for (; taken_ < places_.size(); ++taken_) {
    YieldAfterWork(WorkOfBytes(places_[taken_].size()));
    Entry& entry = turns_.entries_[places_[taken_]];
    ++entry.users;
    ++entered_;
    if (!entry.mutex.LockUntil(deadline)) return false;
  }
  return true;
}

RedisWaits::Waiter::Waiter(RedisWaits& waits, const std::vector<Bytes>& places)
    : waits_(waits),
      truncated_(places.size() > kRedisSmallContainer),
      places_(places.begin(), truncated_ ? places.begin() + kRedisSmallContainer : places.end()) {
  std::sort(places_.begin(), places_.end());
  places_.erase(std::unique(places_.begin(), places_.end()), places_.end());
  for (const Bytes& place : places_) waits_.waiters_[place].push_back(this);
}

RedisWaits::Waiter::~Waiter() {
  for (const Bytes& place : places_) {
    const auto queue = waits_.waiters_.find(place);
    std::erase(queue->second, this);
    if (queue->second.empty()) {
      waits_.waiters_.erase(queue);
    } else {
      waits_.Notify(place, 1);  // It may be the first now; and this one may have left something.
    }
  }
}

bool RedisWaits::Waiter::first() const {
  return truncated_ || std::any_of(places_.begin(), places_.end(),
                                   [this](const Bytes& place) { return waits_.waiters_.at(place).front() == this; });
}

void RedisWaits::Notify(const Bytes& place, size_t count) {
  const auto queue = waiters_.find(place);
  if (queue == waiters_.end()) return;
  for (Waiter* waiter : queue->second) {
    if (count == 0) return;
    if (waiter->notified) continue;
    waiter->notified = true;
    waiter->changed.NotifyAll();
    --count;
  }
}

RedisShared::RedisShared(Random shared_draws, Bytes password_wanted, std::string address_served)
    : password(std::move(password_wanted)),
      address(std::move(address_served)),
      draws(shared_draws.Split("choices")),
      cursors(shared_draws.Split("cursors")) {
  for (const auto& commands : {RedisSessionCommands(), RedisServerCommands(), RedisKeyCommands(), RedisStringCommands(),
                               RedisCounterCommands(), RedisHashCommands(), RedisSetCommands(), RedisListCommands(),
                               RedisSortedSetCommands(), RedisScoreRangeCommands(), RedisSortedSetUnionCommands(),
                               RedisBitCommands(), RedisBitFieldCommands(), RedisRandomCommands(), RedisSortCommands(),
                               RedisStreamCommands(), RedisChannelCommands(), RedisCommonStringCommands()}) {
    for (const RedisCommand& command : commands) commands_.emplace(command.name, &command);
  }
}

const RedisCommand* RedisShared::Find(std::string_view name) const {
  const auto found = commands_.find(name);
  return found == commands_.end() ? nullptr : found->second;
}

}  // namespace orrery
