#pragma once

#include <algorithm>
#include <cstdint>

#include "api/timestamp.h"
#include "runtime/base/time.h"

namespace orrery {

/// The newest time of the placement driver that this store has heard of: whoever receives a timestamp notes it here.
/// Leaders move the clocks of their regions by it. One per store.
class KnownTime {
 public:
  /// `at`: when it was received, by the store's clock; Instant::Max() if that is not known.
  void Note(Timestamp timestamp, Instant at = Instant::Max()) {
    if (PhysicalMs(timestamp) <= ms_) return;
    ms_ = PhysicalMs(timestamp);
    at_ = at;
  }
  /// As given to Note with the newest time.
  Instant at() const { return at_; }
  /// Milliseconds since 1970; 0: none was heard yet.
  uint64_t ms() const { return ms_; }

 private:
  uint64_t ms_ = 0;
  Instant at_ = Instant::Max();
};

}  // namespace orrery
