#pragma once

#include <map>

#include "runtime/fiber/wait_queue.h"
#include "txn/decide/refusal.h"

namespace orrery::txn {

/// Who waits for which key to be unlocked. Wakes the oldest transaction of a key, one at a time. One per store.
class LockWaits {
 public:
  LockWaits() = default;
  LockWaits(const LockWaits&) = delete;
  LockWaits& operator=(const LockWaits&) = delete;

  /// A place in the queue, from before the key's latch is let go of: else the unlocking could be missed. The owner does
  /// not move while he has it.
  class Place {
   public:
    Place(LockWaits& waits, Refusal::Wait wait);
    /// Whoever was woken and does not lock the key tells OnUnlocked: it is the next one's turn.
    ~Place();
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    /// True once the key was unlocked, false if the deadline passed first. Suspends.
    bool Await(Deadline deadline);
    bool woken() const { return woken_; }
    const Refusal::Wait& wait() const { return wait_; }

   private:
    friend class LockWaits;
    LockWaits& waits_;
    Refusal::Wait wait_;
    uint64_t number_;
    bool woken_ = false;
    WaitQueue queue_{"a transaction's lock"};
  };

  /// The key is not locked any more, or whoever was woken did not lock it.
  void OnUnlocked(ByteView row_key);

  std::vector<Refusal::Wait> All() const;
  size_t size() const { return size_; }

 private:
  using Order = std::pair<Timestamp, uint64_t>;  ///< The waiter's start, and a number.

  std::map<Bytes, std::map<Order, Place*>, std::less<>> keys_;
  uint64_t numbers_ = 0;
  size_t size_ = 0;
};

}  // namespace orrery::txn
