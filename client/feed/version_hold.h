#pragma once

#include <string>

#include "api/timestamp.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

class PdClient;

/// A named hold on the GC safe point, as `orrery ctl gc list` shows it. The caller must be an administrator. All
/// functions suspend, and have the errors of PdClient.
struct VersionHold {
  PdClient& pd;
  std::string name;

  /// Keeps the versions from `from` on for the time `ttl`. Fails with kConflict if the safe point has passed `from`.
  Status Set(Timestamp from, Duration ttl, Deadline deadline) const;
  Status Release(Deadline deadline) const { return Set(Timestamp(), Duration(), deadline); }
  /// Returns whether the hold exists and keeps the versions from `from` on. A rollback of the data directories restores
  /// the hold too, so it does not prove that the cluster's history is unchanged.
  Result<bool> Covers(Timestamp from, Deadline deadline) const;
};

}  // namespace orrery
