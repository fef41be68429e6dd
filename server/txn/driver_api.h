#pragma once

#include <vector>

#include "api/region.h"
#include "api/timestamp.h"
#include "txn/decide/refusal.h"

/// What stores tell the placement driver about transactions. Format version 1; decoders refuse malformed input with
/// kCorruption naming the message.
namespace orrery {

/// RPC method numbers, beside those of server/pd_api.h. They travel on the wire: never renumber.
enum class TxnDriverMethod : uint16_t {
  kWait = 128,     ///< WaitReport; the waits that make a circle with it, or none.
  kGarbage = 129,  ///< GarbageReport; GarbageOrders.
  // For diagnosis only. A release without them answers kVersionMismatch, which callers ignore.
  kReportGcBlockers = 130,  ///< Sentences (server/pd_admin_api.h): what blocks collection at the sender; empty answer.
  kGcBlockers = 131,        ///< Empty request; Sentences: what blocks collection in the cluster.
};

/// A transaction waits for another one, or waits no more.
struct WaitReport {
  txn::Refusal::Wait wait;
  bool ends = false;
  uint64_t remaining_ms = 0;  ///< How long it may last.
  friend bool operator==(const WaitReport&, const WaitReport&) = default;
};
using WaitCircle = std::vector<txn::Refusal::Wait>;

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
