#pragma once

#include "api/cluster_api.h"
#include "raft/region/merge.h"
#include "runtime/base/time.h"

namespace orrery {

class RpcServer;
class Store;

/// Proposes a step of a merge in this store's replica of `region`, and waits for its outcome. After kConflict the step
/// had no effect; after kTimeout it may still take effect. Also returns the errors of Peer::ProposeMerge. Suspends.
Status AwaitMergeStep(Store& store, RegionId region, MergeStep step, const MergeAttempt& attempt, Deadline deadline);

/// Registers the handler of ClusterMethod::kMerge. `store` must outlive the server.
void ServeMerges(RpcServer& server, Store& store);

}  // namespace orrery
