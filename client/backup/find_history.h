#pragma once

#include "client/backup/cluster.h"

namespace orrery::backup {

/// The result of FindHistory. A *history* is one timeline of a cluster; a restore or rollback begins a new one.
struct HistoryChoice {
  uint64_t id = 0;  ///< The value for Manifest::history.
  Moment present;  ///< The cluster's current position, which descends from all that the location holds of this history.
  bool leaves_another = false;  ///< True if the history is new, and the location holds an earlier one of the same data.
};

/// Chooses the history at a location to which new backups and changes of `source` and `scope` belong: the one whose
/// latest stored moment the cluster still contains, or else a new one. Every writer calls this first, so a history
/// never forks. Returns the errors of the repository and of Cluster. Suspends.
Result<HistoryChoice> FindHistory(Cluster& cluster, Repository& repository, const std::string& source,
                                  const std::vector<KeySpan>& scope);

}  // namespace orrery::backup
