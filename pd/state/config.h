#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/base/check_range.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

/// What operators may set while the cluster runs. Replicated; every member of the placement driver plans by it.
struct PdConfig {
  /// The store labels that say where a store stands, the widest first. Replicas of a region are kept apart by the first
  /// one in which their stores can differ, then by the next.
  std::vector<std::string> location_labels = {"zone", "rack", "host"};

  /// A store that was not heard for so long gets no replicas and no leaders. 5 s to 1 h.
  seconds silent_after{20};
  /// Replicas that were not heard for so long are replaced. At least silent_after, at most 30 days.
  seconds down_after{30 * 60};

  /// Replicas that one store receives or sends at a time. Balancing takes half of it, so that repairs find room. 1 to
  /// 1000.
  uint32_t moves_per_store = 4;
  /// Leaders that are handed over at a time for the sake of balance, in the whole cluster. 1 to 1000.
  uint32_t leader_moves = 16;
  /// Percent of a store's space; a store that is fuller gets no replicas. 1 to 100.
  uint32_t full_percent = 85;

  bool balance_leaders = true;
  bool balance_regions = true;

  friend bool operator==(const PdConfig&, const PdConfig&) = default;

  /// kInvalidArgument names the field and what is allowed.
  Status Validate() const;
};

/// When regions are merged, or split and moved for their load. Replicated like PdConfig; it can be changed from cluster
/// version 2 on.
struct PdPolicy {
  /// A region of at most this size is merged with a neighbour. 0: none is.
  uint32_t merge_bytes = 20 << 20;
  /// Both must have been cold, and not been split, for so long. 1 s to 30 days.
  seconds merge_after{3600};
  /// Requests a second from which a store is relieved of load; a region with a tenth of it is not cold. 0: load is
  /// ignored.
  uint32_t hot_requests = 3000;
  /// Whether regions of raw data are merged, and split for load, as well. Clients of release 00001bd may repeat keys in
  /// a scan that meets a merge, and atomic batches cannot span regions.
  bool adapt_raw = false;

  friend bool operator==(const PdPolicy&, const PdPolicy&) = default;

  /// kInvalidArgument names the field and what is allowed.
  Status Validate() const {
    return CheckRange("merge_after_ms", milliseconds(merge_after).count(), 1000, int64_t{30} * 24 * 3600 * 1000, " ms");
  }
};

}  // namespace orrery
