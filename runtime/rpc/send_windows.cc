#include "runtime/rpc/send_windows.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {

bool SendWindows::Take(NodeId node, size_t request_bytes, Deadline deadline, Slot& slot) {
  ORRERY_ASSERT(slot.window_ == nullptr);
  Semaphore& window = windows_.try_emplace(node, bytes_max_).first->second;
  const size_t bytes = std::min(request_bytes, bytes_max_);
  if (!window.AcquireUntil(deadline, bytes)) return false;
  slot.window_ = &window;
  slot.bytes_ = bytes;
  return true;
}

}  // namespace orrery
