#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "api/timestamp.h"
#include "faults/readback/leftovers.h"
#include "runtime/base/key_span.h"

/// Finds stored rows that background work has yet to remove (docs/operate/garbage-collection.md). It decodes rows as
/// the stores do, but shares none of their decisions, notes, counts or timers. Nothing suspends.
namespace orrery::faults {

/// All rows of one store in the replicated column families.
struct ScannedRows {
  using Table = std::map<Bytes, Bytes, std::less<>>;

  StoreId store;
  Table data = {};
  Table locks = {};
  Table versions = {};
  std::vector<KeySpan> closed = {};  ///< By an unfinished restore. Nothing is removed there.
};

struct DueBy {
  uint64_t expiry_ms = 0;  ///< What has expired by then must be gone.
  Timestamp safe_point;    ///< So must the locks up to this, and the versions that no later read can see.
  /// Whether a client has begun to delete a range with this key. If it gives up, it may leave values without records.
  std::function<bool(ByteView)> may_be_half_deleted = [](ByteView) { return false; };
};

/// The kinds are "raw", "lock", "version", "long-value" and "redis".
std::optional<Leftover> FindDueRow(std::span<const ScannedRows> stores, const DueBy& due);

}  // namespace orrery::faults
