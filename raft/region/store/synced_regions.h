#pragma once

#include <algorithm>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/metrics.h"

namespace orrery {

/// Counts how many regions share an fsync.
class SyncedRegions {
 public:
  /// Something of `region` became durable with the `sync`-th one. They are told in order.
  void Note(uint64_t sync, RegionId region) {
    if (sync != sync_ && !regions_.empty()) {
      std::ranges::sort(regions_);
      histogram_.Add(static_cast<uint64_t>(std::unique(regions_.begin(), regions_.end()) - regions_.begin()));
      regions_.clear();
    }
    sync_ = sync;
    regions_.push_back(region);
  }
  /// All but the last one.
  const Histogram& histogram() const { return histogram_; }

 private:
  uint64_t sync_ = 0;
  std::vector<RegionId> regions_;  ///< Some of them several times.
  Histogram histogram_{1, 14};
};

}  // namespace orrery
