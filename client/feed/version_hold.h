#pragma once

#include <string>

#include "api/timestamp.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

class PdClient;

/// A named hold on the GC safe point, as `orrery ctl gc list` shows it. Needs an administrator. All functions suspend,
/// and have the errors of PdClient.
struct VersionHold {
  PdClient& pd;
  std::string name;

  /// Keeps the versions from `from` on for `ttl`. kConflict: the safe point has passed it.
  Status Set(Timestamp from, Duration ttl, Deadline deadline) const;
  Status Release(Deadline deadline) const { return Set(Timestamp(), Duration(), deadline); }
  /// Whether it exists and covers `from`. It is put back with the directories, so it proves no history.
  Result<bool> Covers(Timestamp from, Deadline deadline) const;
};

}  // namespace orrery
