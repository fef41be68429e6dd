#pragma once

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// Messages that wait for the store's loop, which may stand still for as long as a disk does. Bounded: what does not
/// fit is dropped, as a network drops; Raft and snapshots send again. Never suspends.
class Inbox {
 public:
  /// A message larger than `bytes_max` is taken when nothing else waits.
  explicit Inbox(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// False if it was dropped.
  [[nodiscard]] bool TryPut(Bytes message) {
    if (!messages_.empty() && bytes_ + message.size() > bytes_max_) return false;
    bytes_ += message.size();
    messages_.push_back(std::move(message));
    return true;
  }
  /// What waited longest, in order of arrival: one message at least, then as many as fit in `bytes_max`.
  std::vector<Bytes> Take(size_t bytes_max) {
    std::vector<Bytes> taken;
    for (size_t bytes = 0; !messages_.empty(); messages_.pop_front()) {
      Bytes& next = messages_.front();
      bytes += next.size();
      if (!taken.empty() && bytes > bytes_max) break;
      bytes_ -= next.size();
      taken.push_back(std::move(next));
    }
    return taken;
  }
  bool empty() const { return messages_.empty(); }

 private:
  size_t bytes_max_;
  size_t bytes_ = 0;
  std::deque<Bytes> messages_;
};

}  // namespace orrery
