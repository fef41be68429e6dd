#pragma once

#include "api/leader_rank.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "server/store/slow_verdict.h"
#include "server/store_config.h"

namespace orrery {

class DiskWatch;
class LinkTable;
class RpcServer;
class SpaceWatch;
class StoreDirectory;
struct Runtime;

inline constexpr char kMaintenanceFile[] = "MAINTENANCE";

/// Whether the store is in maintenance mode, which is a file in its directory. Errors of the disk. Suspends.
Result<bool> IsInMaintenance(Runtime& runtime);

/// Works out the store's leader rank (api/leader_rank.h), and answers ClusterMethod::kMaintenance. Owned by the node.
/// Nothing here suspends.
class StoreFitness {
 public:
  /// The references outlive it.
  struct Parts {
    Runtime& runtime;
    const StoreConfig& config;
    const LinkTable& links;
    const DiskWatch& disk;
    const SpaceWatch& space;
    const StoreDirectory& directory;
    bool in_maintenance = false;  ///< At the start.
  };

  explicit StoreFitness(const Parts& parts);

  void RegisterAt(RpcServer& server);

  uint32_t rank() const;
  /// The rank without a stalled or full disk, which may pass at any moment and concerns only Raft leaders.
  uint32_t lasting_rank() const;
  bool in_maintenance() const { return in_maintenance_; }
  clusterpb::Fitness Describe() const;

 private:
  void Look(Duration passed);
  Status SetMaintenance(ByteView request);

  const Parts parts_;
  const uint32_t zone_rank_;
  bool in_maintenance_;
  SlowVerdict slow_;
  Mutex switching_;
  Task loop_;
};

}  // namespace orrery
