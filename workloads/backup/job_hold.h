#pragma once

#include <string>

#include "api/pd/pd_admin_api.h"
#include "runtime/base/time.h"

namespace orrery {

/// The conditions that the hold of a backup or a change follower on the GC safe point must satisfy.
struct JobHold {
  std::string name;
  Timestamp earliest = {};      ///< The job needs no older versions.
  Timestamp latest = {};        ///< It needs the versions from this on.
  Duration lifetime{};          ///< The longest that it may have asked for.
  uint64_t valid_until_ms = 0;  ///< It must exist until then, in the cluster's time.

  /// Why the holds of the placement driver contradict this; empty if they do not. Does not suspend.
  std::string Judge(const GcOverview& gc) const;
};

}  // namespace orrery
