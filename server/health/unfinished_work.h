#pragma once

#include <vector>

#include "server/health/diagnosis.h"

namespace orrery {

/// Reports unfinished client work that blocks backups or garbage collection: keys that a restore or an import has
/// closed, holds, and old locks. Also reports unfinished deletions of keyspaces, and a `backup follow` that is
/// behind. No problem quotes a key. Pure.
std::vector<Problem> DiagnoseUnfinishedWork(const ClusterFindings& findings);

}  // namespace orrery
