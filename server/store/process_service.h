#pragma once

#include "api/cluster_api.h"
#include "runtime/rpc/rpc_server.h"
#include "server/store/version_gate.h"
#include "server/store_config.h"

namespace orrery {

class DiskWatch;

/// Answers ClusterMethod::kInspect and kPrepareVersion, with or without a quorum. Owned by the node.
class ProcessService {
 public:
  /// The references outlive it.
  ProcessService(Runtime& runtime, const StoreConfig& config, VersionGate& gate, const DiskWatch& disk);

  void RegisterAt(RpcServer& server);
  /// Does not suspend.
  clusterpb::ProcessInfo Describe() const;

 private:
  RpcReply Inspect(ByteView request) const;
  Status Prepare(ByteView request);

  Runtime& runtime_;
  const StoreConfig& config_;
  VersionGate& gate_;
  const DiskWatch& disk_;
  const Instant started_;
};

}  // namespace orrery
