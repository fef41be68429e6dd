#pragma once

#include <cstddef>
#include <functional>
#include <list>

#include "runtime/base/time.h"

namespace orrery {

/// Bounds the receive buffers of client connections, beyond the small one that each has anyway. Sizes are in bytes.
///
/// A large frame is granted whole or not at all, in order of arrival, so a frame that has memory can always be
/// completed. Memory for reading ahead has a separate limit and is never waited for, so those who hold it while they
/// wait cannot deadlock. Owned by the network; nothing here blocks.
class FramePool {
 public:
  /// The memory that one connection holds or waits for. It must be passed to Release before it or the pool is
  /// destroyed.
  class Share {
   public:
    bool waits() const { return frame_bytes_ > 0 && !granted_; }
    bool holds_frame() const { return granted_; }

    /// Called from within Release of another share; must only take a note.
    std::function<void()> on_granted;
    /// Called from within EvictStalled; must only take a note, and have Release called soon.
    std::function<void()> on_stalled;
    /// How much of the granted frame has arrived. Kept by the connection.
    size_t received_bytes = 0;

   private:
    friend class FramePool;
    size_t frame_bytes_ = 0;
    size_t ahead_bytes_ = 0;
    bool granted_ = false;
    Instant granted_at_;
    std::list<Share*>::iterator place_;  ///< In the waiters or the holders.
  };

  /// A quarter of `bytes_max` is for reading ahead. While others wait, a frame may take `patience` plus a second for
  /// each 256 KiB that has arrived.
  FramePool(size_t bytes_max, Duration patience)
      : ahead_bytes_max_(bytes_max / 4), frame_bytes_max_(bytes_max - ahead_bytes_max_), patience_(patience) {}

  /// True: granted at once. Otherwise the share waits for `on_granted`. A frame larger than the pool is granted once
  /// it is alone. Requires: `bytes` > 0, and the share neither waits nor holds a frame.
  bool RequestFrame(Share& share, size_t bytes, Instant now);
  /// Replaces what the share holds for reading ahead. False, with nothing changed, if there is no room.
  bool TrySetReadAhead(Share& share, size_t bytes);
  /// Gives back all that the share holds, and ends its wait.
  void Release(Share& share, Instant now);
  /// If anybody waits, calls `on_stalled` of the holders whose frames arrive too slowly.
  void EvictStalled(Instant now);

  bool has_waiters() const { return !waiters_.empty(); }
  size_t used_bytes() const { return frame_bytes_ + ahead_bytes_; }

 private:
  bool Fits(size_t bytes) const { return holders_.empty() || frame_bytes_ + bytes <= frame_bytes_max_; }
  void Grant(Share& share, Instant now);

  size_t ahead_bytes_max_;
  size_t frame_bytes_max_;
  Duration patience_;
  size_t ahead_bytes_ = 0;
  size_t frame_bytes_ = 0;
  std::list<Share*> waiters_;
  std::list<Share*> holders_;
};

}  // namespace orrery
