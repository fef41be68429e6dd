#pragma once

#include <deque>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "runtime/fiber/mutex.h"
#include "server/redis/data/key_digest.h"
#include "server/redis/data/layout.h"

namespace orrery {

/// Queues and wakes the clients that are blocked until a key receives data, as in BLPOP.
class RedisWaits {
 public:
  class Waiter {
   public:
    /// `waits` outlives it. `type`: what it waits for. Those who wait for a stream take nothing away, but from the
    /// others of their `group`.
    Waiter(RedisWaits& waits, std::span<const Bytes> places, RedisType type, std::optional<RedisDigest> group = {});
    ~Waiter();
    Waiter(const Waiter&) = delete;
    Waiter& operator=(const Waiter&) = delete;

    /// Nobody else of this process waited for one of its keys before. Who comes first also looks for what was put
    /// there without notice.
    bool first() const;
    /// It has too many keys to be registered for all, and has to poll.
    bool truncated() const { return truncated_; }

    Condition changed{"redis: a key"};
    bool notified = false;  ///< Since its user last said that it is not.
    /// Set by CLIENT UNBLOCK: the error to reply with, or Ok for the reply of a timeout.
    std::optional<Status> unblocked;

   private:
    friend class RedisWaits;

    RedisWaits& waits_;
    RedisType type_;
    std::optional<RedisDigest> group_;
    bool truncated_;
    std::vector<RedisDigest> keys_;
  };

  /// Wakes all who read a stream at the key without a group, and for each group and each other type the longest waiter
  /// that is not awake yet, who wakes the next when it leaves. Returns whether anybody waits. Does not suspend.
  bool Wake(RedisDigest key);
  /// The same for all keys.
  void WakeAll();
  bool empty() const { return waiters_.empty(); }

 private:
  using Queue = std::deque<Waiter*>;
  /// Among those who compete with `like`, or among all if it is null.
  static void WakeFirst(const Queue& queue, const Waiter* like);

  std::map<RedisDigest, Queue> waiters_;
};

}  // namespace orrery
