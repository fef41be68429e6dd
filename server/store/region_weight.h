#pragma once

#include <optional>

#include "raft/region/region_snapshot.h"
#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

namespace orrery {

struct RegionWeight {
  uint64_t bytes = 0;           ///< Keys and values of all rows, versions that are garbage among them.
  std::optional<Bytes> middle;  ///< The border between two keys that leaves the two parts most alike; none: one key.
  bool is_sampled = false;      ///< True if both are estimates from the samples of tables.
};

/// Estimates both from the samples that tables keep, and reads only the rows without any. It reads all rows instead if
/// the samples are too coarse, or leave in doubt whether the region reaches `bytes_limit`. May suspend.
Result<RegionWeight> WeighRegion(const RegionSnapshot& snapshot, uint64_t bytes_limit = 0);

}  // namespace orrery
