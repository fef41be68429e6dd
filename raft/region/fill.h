#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "raft/core/types.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "runtime/base/key_span.h"
#include "runtime/base/status.h"
#include "storage/engine.h"
#include "storage/key_range.h"

/// A *fill* gives rows to an empty range of a region without logging them (docs/internals/decisions/0032-fills.md).
/// Every replica imports them after the same entry, and stores a mark with them. They are *unsealed* until the next
/// entry decides: if it is their seal they become state, and otherwise they are dropped before it is applied.
namespace orrery {

/// One replica's part in fills.
struct FillState {
  std::optional<KeySpan> unsealed;  ///< The keys that the stored mark names; nullopt if there is no mark.
  bool importing = false;           ///< True while rows are imported or dropped. The replica applies nothing then.
  /// The engine from before the import, which readers get. Null if no import has begun since the last entry or start.
  std::shared_ptr<EngineSnapshot> before;
  LogIndex held_at;  ///< The last entry behind which this replica, as leader, has held its proposals back.
};

/// Returns the key of a region's mark. It is a row of the state machine, so a snapshot carries or replaces it.
Bytes FillMarkKey(RegionId region);
/// Returns the keys in the value of a mark. Fails with kCorruption.
Result<KeySpan> DecodeFillMark(ByteView value);
/// Returns the keys of the region's unsealed rows, or nullopt if it has none. Fails with kCorruption. Suspends.
Result<std::optional<KeySpan>> ReadFillMark(EngineReader& engine, RegionId region);
/// Returns whether `entry` seals the rows that were imported after the entry before it.
bool SealsFill(const raft::Entry& entry);
/// Returns the rows that a fill of `keys` replaces: those of ColumnFamily::kData, then those of ColumnFamily::kWrite.
std::vector<KeyRange> FilledRows(const KeySpan& keys);
/// Fails with kAlreadyExists if `state` has any of FilledRows(keys), even a dead one, or with a read's error. Suspends.
Status CheckFillable(EngineReader& state, const KeySpan& keys);

}  // namespace orrery
