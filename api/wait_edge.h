#pragma once

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

namespace orrery {

/// An edge of the wait-for graph: the transaction `waiter` waits for `holder`, which has locked `row_key`. Both are
/// named by their start timestamps.
struct WaitEdge {
  Timestamp waiter;
  Timestamp holder;
  Bytes row_key;
  Bytes tag = {};  ///< An opaque label that the client gave to the waiting request.
  friend bool operator==(const WaitEdge&, const WaitEdge&) = default;
};

}  // namespace orrery
