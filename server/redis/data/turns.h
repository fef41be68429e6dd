#pragma once

#include <map>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/fiber/mutex.h"

namespace orrery {

/// Per-key locks that serialise the writers of one process, so that their transactions do not conflict.
class RedisTurns {
 public:
  /// Holds the locks on several keys, and releases them on destruction.
  class Turn {
   public:
    /// Does not take them yet. `turns` outlives it, and `places` stay as they are until Release(). May yield.
    Turn(RedisTurns& turns, const std::vector<Bytes>& places);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    /// False: not by the deadline. Suspends.
    [[nodiscard]] bool Take(Deadline deadline);
    /// Gives them back, which for many keys would take the destructor too long. May yield.
    void Release();

   private:
    RedisTurns& turns_;
    std::vector<ByteView> places_;  ///< Sorted, so that nobody waits in a circle.
    size_t taken_ = 0;
    size_t entered_ = 0;  ///< Counted as a user: those taken, and the one it waits for.
  };

 private:
  struct Entry {
    Mutex mutex;
    size_t users = 0;
  };
  std::map<Bytes, Entry, std::less<>> entries_;
};

}  // namespace orrery
