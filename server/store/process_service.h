#pragma once

#include <functional>

#include "api/cluster_api.h"
#include "runtime/rpc/rpc_server.h"
#include "server/store/version_gate.h"
#include "server/store_config.h"

namespace orrery {

class DiskWatch;
class LinkTable;
class SettingsKeeper;
class SlowLog;
class SpaceWatch;
class StoreFitness;

/// Describes this process to others and prepares it for a cluster version. It answers ClusterMethod::kInspect and
/// kPrepareVersion, even without a quorum. Owned by the node.
class ProcessService {
 public:
  /// The dependencies, which must outlive the service.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    VersionGate& gate;
    const Store& store;
    const LinkTable& links;
    const StoreFitness& fitness;
    const DiskWatch& disk;
    const SpaceWatch& space;
    const SlowLog& slow_log;
    const SettingsKeeper& settings;
    /// Adds the store's known damage to an Activity. Must not suspend.
    std::function<void(clusterpb::Activity&)> describe_damage;
  };

  explicit ProcessService(const Parts& parts);

  void RegisterAt(RpcServer& server);
  /// Returns this process's identity, versions, lease settings and fitness. Does not suspend.
  clusterpb::ProcessInfo Describe() const;

 private:
  RpcReply Inspect(ByteView request) const;
  clusterpb::Activity DescribeActivity() const;
  Result<Bytes> Prepare(ByteView request);

  const Parts parts_;
  const Instant started_;
};

}  // namespace orrery
