#pragma once

#include "api/cluster_api.h"
#include "runtime/rpc/rpc_server.h"
#include "server/store/version_gate.h"
#include "server/store_config.h"

namespace orrery {

class DiskWatch;
class SlowLog;
class SpaceWatch;

/// Answers ClusterMethod::kInspect and kPrepareVersion, with or without a quorum. Owned by the node.
class ProcessService {
 public:
  /// The references outlive it.
  ProcessService(Runtime& runtime, const StoreConfig& config, VersionGate& gate, const DiskWatch& disk,
                 const SpaceWatch& space, const SlowLog& slow_log);

  void RegisterAt(RpcServer& server);
  /// Does not suspend.
  clusterpb::ProcessInfo Describe() const;

 private:
  RpcReply Inspect(ByteView request) const;
  clusterpb::Activity DescribeActivity() const;
  Status Prepare(ByteView request);

  Runtime& runtime_;
  const StoreConfig& config_;
  VersionGate& gate_;
  const DiskWatch& disk_;
  const SpaceWatch& space_;
  const SlowLog& slow_log_;
  const Instant started_;
};

}  // namespace orrery
