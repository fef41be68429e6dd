#pragma once

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// `waiter` waits for `holder`, which has locked the row.
struct WaitEdge {
  Timestamp waiter;
  Timestamp holder;
  Bytes row_key;
  Bytes tag = {};  ///< What the client calls the request that waits.
  friend bool operator==(const WaitEdge&, const WaitEdge&) = default;
};

}  // namespace orrery
