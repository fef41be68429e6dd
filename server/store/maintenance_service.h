#pragma once

#include "api/cluster_api.h"
#include "runtime/fiber/task.h"

namespace orrery {

class Engine;
class RpcServer;
class SpaceWatch;
struct Runtime;

/// What operators ask of one process: ClusterMethod::kCompact and kLogLevel. Owned by the node. Nothing here suspends.
class MaintenanceService {
 public:
  /// The references outlive it. `apply_lag`: how long after a commit a follower has usually applied it.
  MaintenanceService(Runtime& runtime, Engine& engine, SpaceWatch& space, Duration apply_lag)
      : runtime_(runtime), engine_(engine), space_(space), apply_lag_(apply_lag) {}

  void RegisterAt(RpcServer& server);

 private:
  Result<Bytes> AnswerCompact(ByteView request);
  Result<Bytes> SetLogLevel(ByteView request);
  /// Suspends.
  void Compact();
  uint64_t EngineBytes();

  Runtime& runtime_;
  Engine& engine_;
  SpaceWatch& space_;
  const Duration apply_lag_;
  clusterpb::CompactResponse last_;
  uint64_t steps_ = 0;
  bool is_wanted_ = false;  ///< Another one: what was deleted since the present one began must go as well.
  Task compaction_;
};

}  // namespace orrery
