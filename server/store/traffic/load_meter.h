#pragma once

#include <map>
#include <vector>

#include "api/pd/pd_reports.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"

namespace orrery {

/// Measures the request rate of each region, over a window that begins with its first request. It is a value type, and
/// never suspends.
class LoadMeter {
 public:
  explicit LoadMeter(Random random) : random_(random) {}

  /// Records a sample that stands for `weight` requests. `row_key` is empty for a scan. `origin` is the store that the
  /// Redis client is connected to; it is invalid for clients that follow leaders themselves.
  void Add(RegionId region, ByteView row_key, uint64_t weight, Instant now, StoreId origin = {});
  /// Discards the region's window. Call it when the region's range or leader changes.
  void Forget(RegionId region) { windows_.erase(region); }
  /// Ends the windows that have lasted `length` (at least 1 ms), and returns the loads of the `most` busiest regions.
  /// The caller fills in RegionLoad::version.
  std::vector<RegionLoad> Take(Instant now, Duration length, size_t most);

 private:
  struct Window {
    Instant began;
    uint64_t requests = 0;
    uint64_t keys_seen = 0;
    std::vector<Bytes> keys = {};  ///< A uniform sample of the keys requested in this window.
    std::map<StoreId, uint64_t> requests_by_origin = {};
  };

  Random random_;
  std::map<RegionId, Window> windows_;
};

}  // namespace orrery
