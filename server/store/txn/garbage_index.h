#pragma once

#include <optional>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// Tells the garbage collector where on this store old versions may be. Nothing suspends.
class GarbageIndex {
 public:
  /// Versions up to `removable` may go.
  virtual void OnRemovable(Timestamp removable) = 0;
  /// The first row key in [begin, end) that may have such versions, if the range was collected up to `swept`, which was
  /// given to OnRemovable before, or is zero. An empty `end` is "no upper end".
  virtual std::optional<Bytes> FirstCandidate(const Bytes& begin, const Bytes& end, Timestamp swept) = 0;

 protected:
  ~GarbageIndex() = default;
};

}  // namespace orrery
