#pragma once

#include "api/cluster_api.h"
#include "raft/region/merge.h"
#include "runtime/base/time.h"

namespace orrery {

class RpcServer;
class Store;

/// Proposes a step of a merge in this store's replica of `region`, and waits for its outcome. kConflict: it had no
/// effect; errors of Peer::ProposeMerge; kTimeout: it may still have one. Suspends.
Status AwaitMergeStep(Store& store, RegionId region, MergeStep step, const MergeAttempt& attempt, Deadline deadline);

/// Answers ClusterMethod::kMerge. `store` outlives the server.
void ServeMerges(RpcServer& server, Store& store);

}  // namespace orrery
