#pragma once

#include "api/cluster_api.h"
#include "runtime/fiber/task.h"

namespace orrery {

class Engine;
class RpcServer;
class SpaceWatch;
struct Runtime;

/// Serves operators' maintenance requests for one process: ClusterMethod::kCompact and kLogLevel. Owned by the node. No
/// public function suspends.
class MaintenanceService {
 public:
  /// `apply_lag` is how long a follower usually takes to apply a committed entry. The references must outlive this
  /// object.
  MaintenanceService(Runtime& runtime, Engine& engine, SpaceWatch& space, Duration apply_lag)
      : runtime_(runtime), engine_(engine), space_(space), apply_lag_(apply_lag) {}

  void RegisterAt(RpcServer& server);

 private:
  Result<Bytes> AnswerCompact(ByteView request);
  Result<Bytes> SetLogLevel(ByteView request);
  /// Compacts the engine once and records the result in `last_`. Suspends.
  void Compact();
  uint64_t EngineBytes();

  Runtime& runtime_;
  Engine& engine_;
  SpaceWatch& space_;
  const Duration apply_lag_;
  clusterpb::CompactResponse last_;
  uint64_t steps_ = 0;
  /// True if another compaction must run, to cover what was deleted since the current one began.
  bool is_wanted_ = false;
  Task compaction_;
};

}  // namespace orrery
