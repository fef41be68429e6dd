#pragma once

#include <map>
#include <vector>

#include "api/pd_reports.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"

namespace orrery {

/// Measures the load of each region over windows that begin with a request. A value; never suspends.
class LoadMeter {
 public:
  explicit LoadMeter(Random random) : random_(random) {}

  /// A sample that stands for `weight` requests. `row_key` is empty for a scan. `origin`: the store that its Redis
  /// client is connected to; invalid for clients that follow leaders themselves.
  void Add(RegionId region, ByteView row_key, uint64_t weight, Instant now, StoreId origin = {});
  /// The region has another range or leader: its window begins anew.
  void Forget(RegionId region) { windows_.erase(region); }
  /// Ends the windows that have lasted `length` (at least 1 ms), and returns the `most` hottest. Versions are left to
  /// the caller.
  std::vector<RegionLoad> Take(Instant now, Duration length, size_t most);

 private:
  struct Window {
    Instant began;
    uint64_t requests = 0;
    uint64_t keys_seen = 0;
    std::vector<Bytes> keys = {};  ///< A uniform sample of those.
    std::map<StoreId, uint64_t> requests_by_origin = {};
  };

  Random random_;
  std::map<RegionId, Window> windows_;
};

}  // namespace orrery
