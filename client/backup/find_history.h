#pragma once

#include "client/backup/cluster.h"

namespace orrery::backup {

struct HistoryChoice {
  uint64_t id = 0;              ///< For Manifest::history.
  Moment present;               ///< It contains everything that the location holds of that history.
  bool leaves_another = false;  ///< The history is new, and the location holds an earlier one of the same data.
};

/// The history at a location that new backups and changes of `source` and `scope` belong to: the one whose latest
/// stored moment the cluster still contains, or else a new one. Every writer asks this first, so all moments of one
/// history lie on one line. Errors of the repository and of Cluster. Suspends.
Result<HistoryChoice> FindHistory(Cluster& cluster, Repository& repository, const std::string& source,
                                  const std::vector<KeySpan>& scope);

}  // namespace orrery::backup
