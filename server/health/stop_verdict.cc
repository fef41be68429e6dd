#include "server/health/stop_verdict.h"

#include <algorithm>
#include <string>

#include "runtime/base/probe.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/health/machines.h"
#include "server/store/store_fitness.h"

namespace orrery {

clusterpb::StopVerdict JudgeOwnStop(const ClusterFindings& findings) {
  clusterpb::StopVerdict verdict;
  if (!findings.removed.contains(findings.self)) {
    for (const std::string& obstacle : ObstaclesToStoppingAll(findings, WithItsShards(findings, findings.self))) {
      verdict.add_obstacles(obstacle);
    }
  }
  verdict.set_all_stop(std::ranges::all_of(findings.stores, [](const StoreFindings& store) {
    if (store.activity() != nullptr && store.activity()->shard() > 0) return true;  // It stops with its first shard.
    return !store.reached.ok() || (store.process && store.process->fitness().stop_announced());
  }));
  return verdict;
}

void ServeStopVerdicts(RpcServer& server, const ClusterSurvey::Parts& parts, StoreFitness& fitness) {
  ORRERY_ASSERT(parts.store != nullptr);
  server.Register(ClusterMethod::kAnnounceStop, MethodName(ClusterMethod::kAnnounceStop),
                  [parts, &fitness](const RpcContext&, ByteView) {
                    ORRERY_PROBE(parts.runtime.probes, "server.stop_announced");
                    fitness.AnnounceStop();
                    ClusterSurvey survey(parts);
                    survey.Run();
                    return RpcReply(JudgeOwnStop(survey.findings()).SerializeAsString());
                  });
}

}  // namespace orrery
