#pragma once

#include <cstddef>

#include "runtime/base/memory_account.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/semaphore.h"

namespace orrery {

/// Limits the memory that reads in progress hold. A read's size is known only afterwards, so each reserves as much as
/// recent ones needed. One read at a time may exceed the budget, as far as the memory account allows; that read never
/// waits, so the others cannot deadlock. Must outlive its tickets.
class ReadBudget {
 public:
  /// At most this many reads run at once, however small the recent ones were.
  static constexpr size_t kReadsMax = 32;

  /// `memory` may be null, and otherwise must outlive this object. Requires: `bytes_max` >= kReadsMax.
  explicit ReadBudget(size_t bytes_max, MemoryAccount* memory = nullptr)
      : memory_(memory), bytes_max_(bytes_max), expected_bytes_(bytes_max / 8), free_(bytes_max) {}

  /// The reservation of one read, used by one fiber and released on destruction. Its functions return kBusy if the
  /// deadline passes while they wait.
  class Ticket {
   public:
    Ticket(ReadBudget& budget, Deadline deadline) : budget_(budget), deadline_(deadline), charge_(budget.memory_) {}
    ~Ticket();
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

    /// Reserves the expected size. Call it once, before reading. Suspends while the budget is used up.
    Status Begin();
    /// Raises the reservation to `bytes` in total. Suspends if that exceeds the budget while another read already does.
    /// Returns kTooLarge if the store lacks the memory.
    Status Grow(size_t bytes);
    /// Records the read's final size, from which later reads are estimated. The caller must pass the data on at once.
    /// Does not suspend.
    void Finish(size_t bytes) { bytes_ = bytes; }

   private:
    ReadBudget& budget_;
    Deadline deadline_;
    MemoryAccount::Charge charge_;
    size_t reserved_bytes_ = 0;
    size_t bytes_ = 0;
    bool exceeds_ = false;
  };

  size_t reserved_bytes() const { return bytes_max_ - free_.available(); }

 private:
  MemoryAccount* memory_;
  size_t bytes_max_;
  size_t expected_bytes_;  ///< The size of the largest recent read. It decays by an eighth with each smaller one.
  Semaphore free_;
  Mutex turn_;  ///< Held by the read that is next to begin.
  Mutex excess_;
};

}  // namespace orrery
