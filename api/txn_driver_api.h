#pragma once

#include <vector>

#include "api/methods.h"
#include "api/region.h"
#include "api/timestamp.h"
#include "api/wait_edge.h"

/// What stores tell the placement driver about transactions. Format version 1; decoders refuse malformed input with
/// kCorruption naming the message.
namespace orrery {

/// A transaction waits for another one, or waits no more.
struct WaitReport {
  WaitEdge wait;
  bool ends = false;
  uint64_t remaining_ms = 0;  ///< How long it may last.
  friend bool operator==(const WaitReport&, const WaitReport&) = default;
};
using WaitCircle = std::vector<WaitEdge>;

/// What a store that leads regions has done for garbage collection.
struct GarbageReport {
  struct RegionState {
    RegionId region;
    uint64_t version = 0;  ///< Of its epoch.
    /// No transaction that began at or before it has a lock there, nor will have one.
    Timestamp resolved;
    friend bool operator==(const RegionState&, const RegionState&) = default;
  };
  std::vector<RegionState> regions;
  friend bool operator==(const GarbageReport&, const GarbageReport&) = default;
};

struct GarbageOrders {
  Timestamp safe;       ///< To be entered by each region.
  Timestamp removable;  ///< All regions have resolved up to here: what nobody can see at it may go.
  friend bool operator==(const GarbageOrders&, const GarbageOrders&) = default;
};

Bytes Encode(const WaitReport& message);
Bytes Encode(const WaitCircle& message);
Bytes Encode(const GarbageReport& message);
Bytes Encode(const GarbageOrders& message);
Result<WaitReport> DecodeWaitReport(ByteView bytes);
Result<WaitCircle> DecodeWaitCircle(ByteView bytes);
Result<GarbageReport> DecodeGarbageReport(ByteView bytes);
Result<GarbageOrders> DecodeGarbageOrders(ByteView bytes);

}  // namespace orrery
