#pragma once

#include <cstddef>
#include <map>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/fiber/semaphore.h"

namespace orrery {

/// Limits the bytes of large requests that one process has in flight to each node. Without the limit they would queue
/// in the connection until they time out, and the node would receive only abandoned requests. Small requests never
/// wait. Must outlive its slots.
class SendWindows {
 public:
  static constexpr size_t kBytesMax = size_t{8} << 20;

  /// `bytes_max`: for each node. A request is large from a 128th of that. Requires: `bytes_max` >= 128.
  explicit SendWindows(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// One attempt's share of a node's window, which is released on destruction.
  class Slot {
   public:
    Slot() = default;
    ~Slot() {
      if (window_ != nullptr) window_->Release(bytes_);
    }
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

   private:
    friend class SendWindows;
    Semaphore* window_ = nullptr;
    size_t bytes_ = 0;
  };

  bool IsLarge(size_t request_bytes) const { return request_bytes >= bytes_max_ / kRequestsMax; }
  /// Suspends until the node's window has room; a request larger than the window takes all of it. False: the deadline
  /// came first. Requires: `slot` is empty.
  [[nodiscard]] bool Take(NodeId node, size_t request_bytes, Deadline deadline, Slot& slot);

 private:
  static constexpr size_t kRequestsMax = 128;

  size_t bytes_max_;
  std::map<NodeId, Semaphore> windows_;
};

}  // namespace orrery
