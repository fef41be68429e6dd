#pragma once

#include "server/page/cluster_survey.h"

namespace orrery {

class RpcServer;
class StoreFitness;

/// Returns whether `findings.self` can stop with its shards, and whether all stores that answer are stopping. Pure.
clusterpb::StopVerdict JudgeOwnStop(const ClusterFindings& findings);

/// Answers ClusterMethod::kAnnounceStop with a new survey. The survey uses the store's open connections, so the caller
/// needs no name server. The references outlive `server`. Requires: `parts.store` is set. Does not suspend.
void ServeStopVerdicts(RpcServer& server, const ClusterSurvey::Parts& parts, StoreFitness& fitness);

}  // namespace orrery
