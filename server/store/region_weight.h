#pragma once

#include <optional>

#include "raft/region/region_snapshot.h"
#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

namespace orrery {

struct RegionWeight {
  uint64_t bytes = 0;           ///< Keys and values of all rows, versions that are garbage among them.
  std::optional<Bytes> middle;  ///< The border between two keys that leaves the two parts most alike; none: one key.
};

/// Reads all rows of the region. May suspend.
Result<RegionWeight> WeighRegion(const RegionSnapshot& snapshot);

}  // namespace orrery
