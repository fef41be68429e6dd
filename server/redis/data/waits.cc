#include "server/redis/data/waits.h"

#include <algorithm>
#include <set>
#include <utility>

#include "runtime/base/assert.h"
#include "server/redis/data/large_containers.h"

namespace orrery {

RedisWaits::Waiter::Waiter(RedisWaits& waits, std::span<const Bytes> places, RedisType type,
                           std::optional<RedisDigest> group)
    : waits_(waits), type_(type), group_(group), truncated_(places.size() > kRedisSmallContainer) {
  for (size_t i = 0; i < std::min(places.size(), kRedisSmallContainer); ++i) keys_.push_back(RedisDigestOf(places[i]));
  std::sort(keys_.begin(), keys_.end());
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  for (const RedisDigest key : keys_) waits_.waiters_[key].push_back(this);
}

RedisWaits::Waiter::~Waiter() {
  for (const RedisDigest key : keys_) {
    const auto queue = waits_.waiters_.find(key);
    ORRERY_ASSERT(queue != waits_.waiters_.end());
    const size_t left = std::erase(queue->second, this);
    ORRERY_ASSERT(left == 1);
    if (queue->second.empty()) {
      waits_.waiters_.erase(queue);
    } else if (type_ != RedisType::kStream || group_) {
      WakeFirst(queue->second, this);  // This one may have left something.
    }
  }
}

bool RedisWaits::Waiter::first() const {
  return std::ranges::any_of(keys_, [this](RedisDigest key) { return waits_.waiters_.at(key).front() == this; });
}

void RedisWaits::WakeFirst(const Queue& queue, const Waiter* like) {
  std::set<std::pair<RedisType, std::optional<RedisDigest>>> woken;
  for (Waiter* waiter : queue) {
    if (waiter->notified || (like != nullptr && (waiter->type_ != like->type_ || waiter->group_ != like->group_))) {
      continue;
    }
    const bool competes = waiter->type_ != RedisType::kStream || waiter->group_;
    if (competes && !woken.insert({waiter->type_, waiter->group_}).second) continue;
    waiter->notified = true;
    waiter->changed.NotifyAll();
    if (like != nullptr) return;
  }
}

bool RedisWaits::Wake(RedisDigest key) {
  const auto queue = waiters_.find(key);
  if (queue == waiters_.end()) return false;
  WakeFirst(queue->second, nullptr);
  return true;
}

void RedisWaits::WakeAll() {
  for (const auto& [key, queue] : waiters_) Wake(key);
}

}  // namespace orrery
